@tool
extends VBoxContainer
## The SyncedNode tab of one running instance. Its counterpart in the game is
## [code]debugger/agent.gd[/code].

signal recording_toggled(is_recording: bool)

const Style := preload("style.gd")
const FramePage := preload("frame_page.gd")
const OverviewPage := preload("overview_page.gd")
const NodesPage := preload("nodes_page.gd")
const PlayersPage := preload("players_page.gd")
const TimelinePage := preload("timeline_page.gd")
const ConditionsPage := preload("conditions_page.gd")
const UnsharedPage := preload("unshared/page.gd")
const REFRESH_SEC := 0.5
const NAMES_MAX := 10_000

var _session: EditorDebuggerSession
## The name of each player that the game has listed. The pages share this dictionary.
var _names: Dictionary[int, String] = {}
## The game's latest status and sample. Both are empty until it has answered.
var _status := {}
var _sample := {}

var _record := Button.new()
var _clear := Button.new()
var _tints := CheckBox.new()
var _ranges := CheckBox.new()
var _summary := Style.note()
var _page_bar := TabBar.new()
var _overview := OverviewPage.new()
var _nodes := NodesPage.new(_names)
var _players := PlayersPage.new(_names)
var _timeline := TimelinePage.new(_names)
var _frame := FramePage.new()
var _conditions := ConditionsPage.new()
var _unshared: UnsharedPage
var _pages: Array[Control]


func _init(session: EditorDebuggerSession = null, comparison: UnsharedPage.Comparison = null) -> void:
	name = "SyncedNode"
	_session = session
	_unshared = UnsharedPage.new(comparison)
	_pages = [_overview, _unshared, _nodes, _players, _timeline, _frame, _conditions]
	_build_toolbar()
	for page in _pages:
		_page_bar.add_tab(page.name)
		page.size_flags_vertical = Control.SIZE_EXPAND_FILL
		page.visible = page == _overview
		add_child(page)
	_page_bar.tab_changed.connect(_show_page)
	_nodes.filter_changed.connect(_configure)
	_nodes.visibility_changed.connect(_configure)
	_conditions.conditions_changed.connect(_send.bind("conditions"))
	_conditions.outage_requested.connect(_send.bind("outage"))
	var timer := Timer.new()
	timer.wait_time = REFRESH_SEC
	timer.autostart = true
	timer.timeout.connect(_on_timeout)
	add_child(timer)


func _ready() -> void:
	_session.started.connect(_on_started)
	_session.stopped.connect(show_status.bind({}))
	show_status({})


func _notification(what: int) -> void:
	if what == NOTIFICATION_THEME_CHANGED:
		_clear.icon = Style.icon(&"Clear")
		_show_recording()


func set_recording(is_recording: bool) -> void:
	_record.set_pressed_no_signal(is_recording)
	_show_recording()
	_configure()


## Returns the latest sample of a game that is in a session, or else an empty dictionary.
func get_sample() -> Dictionary:
	return _sample


func wants_comparison() -> bool:
	return _record.button_pressed and _unshared.is_visible_in_tree() and not _sample.is_empty()


## [param status] is empty while the game is not running.
func show_status(status: Dictionary) -> void:
	_status = status
	if status.get("state", SyncedSession.STATE_OFFLINE) == SyncedSession.STATE_OFFLINE:
		_sample = {}
	_conditions.show_status(status)


## [param instances] has the result of [method get_sample] for each instance.
func show_data(data: Dictionary, instances: Array) -> void:
	if not data.has("sample"):
		_nodes.add_rows(data["nodes"])
		_timeline.add_rows(data["timeline"])
		return
	_sample = data["sample"]
	if _names.size() > NAMES_MAX:
		_names.clear()
	for player: Array in _sample["players"]:
		_names[player[0]] = player[1]
	_overview.add_sample(_sample)
	_frame.add_sample(_sample)
	_nodes.add_sample(_sample)
	_players.add_sample(_sample, instances)
	_timeline.add_sample(_sample)


func _build_toolbar() -> void:
	_record.toggle_mode = true
	_record.tooltip_text = "Start or stop recording in all instances."
	_record.toggled.connect(recording_toggled.emit)
	_clear.text = "Clear"
	_clear.pressed.connect(_clear_pages)
	_tints.text = "Owners"
	_tints.tooltip_text = "In the game, tint each owned node in the color of its owner."
	_ranges.text = "Ranges"
	_ranges.tooltip_text = "In the game, draw each node's visibility radius."
	_tints.toggled.connect(_configure.unbind(1))
	_ranges.toggled.connect(_configure.unbind(1))
	_summary.horizontal_alignment = HORIZONTAL_ALIGNMENT_RIGHT
	_page_bar.clip_tabs = false
	_page_bar.theme_type_variation = &"TabBarInner"
	var page_panel := PanelContainer.new()
	page_panel.theme_type_variation = &"PanelContainerTabbarInner"
	page_panel.add_child(_page_bar)
	var bar := HFlowContainer.new()
	for control: Control in [_record, _clear, page_panel, _summary, VSeparator.new(), _tints, _ranges]:
		bar.add_child(control)
	add_child(bar)


func _show_recording() -> void:
	_record.text = "Stop" if _record.button_pressed else "Start"
	_record.icon = Style.icon(&"Stop" if _record.button_pressed else &"Play")


func _show_page(index: int) -> void:
	for page in _pages:
		page.visible = page == _pages[index]
	_refresh()


func _on_started() -> void:
	_names.clear()
	_clear_pages(not _unshared.has_late_joiner())
	_configure()


func _on_timeout() -> void:
	# A game drops the messages that arrive before its agent has started.
	if _status.is_empty() and (_record.button_pressed or _tints.button_pressed or _ranges.button_pressed):
		_configure()
	if is_visible_in_tree():
		_refresh()


func _configure() -> void:
	_send({
		"records": _record.button_pressed,
		"filter": _nodes.get_filter() if _nodes.is_visible_in_tree() else null,
		"tints": _tints.button_pressed,
		"ranges": _ranges.button_pressed,
	}, "configure")


func _send(argument: Variant, message: String) -> void:
	if _session.is_active():
		_session.send_message("synced_node:" + message, [argument])


## The comparison belongs to all tabs, and outlasts the start of a late joiner.
func _clear_pages(with_comparison := true) -> void:
	for page: Control in [_overview, _nodes, _players, _timeline, _frame]:
		page.call(&"clear")
	if with_comparison:
		_unshared.clear()
	_refresh()


func _refresh() -> void:
	_summary.text = _summarize()
	_mark(_unshared, _unshared.count(), &"StatusWarning")
	_mark(_players, _players.count_lossy(), &"StatusWarning")
	_mark(_timeline, _timeline.count_rejections(), &"StatusError")
	_page_bar.set_tab_icon(_pages.find(_conditions), Style.icon(&"StatusWarning") if _conditions.is_emulating() else null)
	var page := _pages[_page_bar.current_tab]
	if page.has_method(&"refresh"):
		page.call(&"refresh")


## Shows the number of a page's findings in its title.
func _mark(page: Control, count: int, icon: StringName) -> void:
	var index := _pages.find(page)
	_page_bar.set_tab_title(index, "%s (%d)" % [page.name, count] if count > 0 else String(page.name))
	_page_bar.set_tab_icon(index, Style.icon(icon) if count > 0 else null)


func _summarize() -> String:
	if not _session.is_active():
		return "Run the project to see its session."
	if not _record.button_pressed:
		return "Not recording."
	match _status.get("state"):
		SyncedSession.STATE_OFFLINE:
			return "Not in a session."
		SyncedSession.STATE_CONNECTING:
			return "Connecting…"
		SyncedSession.STATE_RECONNECTING:
			return "Reconnecting…"
	if _sample.is_empty() or _status.is_empty():
		return "Waiting for the game…"
	var parts := PackedStringArray(["%s (%d)" % [_names.get(_sample["me"], "Player"), _sample["me"]]])
	if _status["is_hosting"]:
		parts.append("runs the server")
	elif _status["transport"] == "tcp":
		parts.append("over TCP")
	if _sample["room"]:
		parts.append("room " + _sample["room"])
	return ", ".join(parts)
