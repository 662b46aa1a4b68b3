@tool
extends EditorDebuggerPlugin
## Adds the SyncedNode tab to each session of the debugger, and passes it the game's messages.

const Tab := preload("tab.gd")
const Comparison := preload("unshared/comparison.gd")
## After Stack Trace and Errors. The last tabs are out of sight in a panel of the default width.
const TAB_INDEX := 2

var _tabs: Dictionary[int, Tab] = {}
## All instances record together, so that their tabs cover the same time.
var _is_recording := false
var _was_opened := false
var _comparison := Comparison.new()


func _init() -> void:
	EditorInterface.get_base_control().get_tree().process_frame.connect(_compare)


func _has_capture(capture: String) -> bool:
	return capture == "synced_node"


func _capture(message: String, data: Array, session_id: int) -> bool:
	var tab := _tabs[session_id]
	match message:
		"synced_node:status":
			tab.show_status(data[0])
		"synced_node:data":
			tab.show_data(data[0], _tabs.values().map(func(other: Tab) -> Dictionary: return other.get_sample()))
			_comparison.add_timeline(data[0].get("timeline", []))
		"synced_node:survey":
			_comparison.add(session_id, data[0])
		_:
			return false
	return true


func _setup_session(session_id: int) -> void:
	var session := get_session(session_id)
	var tab := Tab.new(session, _comparison)
	tab.set_recording(_is_recording)
	tab.recording_toggled.connect(_set_recording)
	# Deferred, because a new tab is visible until its container hides it.
	tab.visibility_changed.connect(func() -> void:
		if tab.is_visible_in_tree() and not _was_opened:
			_set_recording(true), CONNECT_DEFERRED)
	session.stopped.connect(_stop_late_joiners, CONNECT_DEFERRED)
	_tabs[session_id] = tab
	session.add_session_tab(tab)
	tab.get_parent().move_child(tab, TAB_INDEX)


## Compares the games in the room of the tab that shows the result, if any does.
func _compare() -> void:
	var sessions: Dictionary[int, EditorDebuggerSession] = {}
	for shown: Variant in _tabs.values():
		if not is_instance_valid(shown) or not shown.wants_comparison():
			continue
		for id in _tabs:
			var sample := _tabs[id].get_sample()
			# Two games with the same player id have a session each.
			if _tabs[id] == shown or (sample and sample.room == shown.get_sample().room and sample.me != shown.get_sample().me):
				sessions[id] = get_session(id)
	_comparison.advance(sessions)


func _stop_late_joiners() -> void:
	var active := get_sessions().filter(func(session: EditorDebuggerSession) -> bool: return session.is_active())
	if active.size() <= _comparison.count_late_joiners():
		_comparison.stop_late_joiners()


func _set_recording(is_recording: bool) -> void:
	_is_recording = is_recording
	_was_opened = true
	for tab: Tab in _tabs.values():
		tab.set_recording(is_recording)
