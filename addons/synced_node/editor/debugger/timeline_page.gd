@tool
extends VBoxContainer
## The commits, calls, rejections and interruptions, with the newest first.

const Style := preload("style.gd")
const Table := preload("table.gd")
enum Column { TIME, KIND, PLAYER, PATH, DETAILS, COUNT }
const LAYOUT: Array[Array] = [
	["Time", 125, HORIZONTAL_ALIGNMENT_LEFT, "When the game learned of it, by the session's clock."],
	["Kind", 135, HORIZONTAL_ALIGNMENT_LEFT, ""],
	["Player", 140, HORIZONTAL_ALIGNMENT_LEFT, "The player who caused it."],
	["Node", -1, HORIZONTAL_ALIGNMENT_LEFT, ""],
	["Details", -4, HORIZONTAL_ALIGNMENT_LEFT, ""],
]
const ICONS: Dictionary[String, StringName] = {
	"Write": &"MemberProperty", "Call": &"MemberMethod", "Tree": &"Node",
	"Ownership": &"Key", "Player": &"Groups", "Rejection": &"StatusError", "Session": &"Signals",
}
const SHOWN_MAX := 300
## Each kind has its own limit, so that a flood of writes does not displace a rejection.
const KEPT_PER_KIND_MAX := 2000

var _filter := Style.filter_field("Filter by Node, Player or Text")
var _kind := OptionButton.new()
var _hold := Button.new()
var _note := Style.note()
var _table := Table.new(LAYOUT)
var _names: Dictionary[int, String]
## The entries of each kind, oldest first. An entry has the cells of [enum Column].
var _entries: Dictionary[String, Array] = {}
var _omitted := 0
var _rejections := 0
var _is_outdated := true


func _init(names: Dictionary[int, String] = {}) -> void:
	name = "Timeline"
	_names = names
	_kind.add_item("All Kinds")
	for kind in ICONS:
		_kind.add_icon_item(Style.icon(ICONS[kind]), kind)
		_entries[kind] = []
	_hold.text = "Hold"
	_hold.tooltip_text = "Keep the list still. The recording continues. Selecting an entry also holds the list."
	_hold.icon = Style.icon(&"Pause")
	_hold.toggle_mode = true
	_note.horizontal_alignment = HORIZONTAL_ALIGNMENT_RIGHT
	var bar := HBoxContainer.new()
	for control: Control in [_filter, _kind, _hold, _note]:
		bar.add_child(control)
	add_child(bar)
	add_child(_table)
	_filter.text_changed.connect(_rebuild.unbind(1))
	_kind.item_selected.connect(_rebuild.unbind(1))
	_table.item_selected.connect(_hold.set_pressed.bind(true))


func add_sample(sample: Dictionary) -> void:
	_omitted += sample["omitted"]
	_note.text = "Left out because of their rate: %d" % _omitted if _omitted > 0 else ""


func add_rows(rows: Array) -> void:
	for entry: Array in rows:
		var entries := _entries[entry[Column.KIND]]
		if entry[Column.KIND] == "Rejection":
			_rejections += entry[Column.COUNT]
		entries.append(entry)
		if entries.size() > KEPT_PER_KIND_MAX:
			entries.pop_front()
		_is_outdated = true


func count_rejections() -> int:
	return _rejections


func clear() -> void:
	for kind in _entries:
		_entries[kind].clear()
	_omitted = 0
	_rejections = 0
	_note.text = ""
	_hold.button_pressed = false
	_is_outdated = true


func refresh() -> void:
	if _is_outdated and not _hold.button_pressed:
		_rebuild()


func _rebuild() -> void:
	_is_outdated = false
	var shown := []
	for kind in _entries:
		if _kind.selected <= 0 or kind == _kind.text:
			shown.append_array((_entries[kind].filter(_matches) if _filter.text else _entries[kind]).slice(-SHOWN_MAX))
	shown.sort()
	shown.reverse()
	var is_filtered := _kind.selected > 0 or not _filter.text.is_empty()
	var rows := _table.resize(mini(shown.size(), SHOWN_MAX), "Nothing matches the filter." if is_filtered else "No commits, calls or rejections yet.")
	_table.deselect_all()
	for index in rows.size():
		_fill(rows[index], shown[index])


func _matches(entry: Array) -> bool:
	var text := " ".join([entry[Column.KIND], _names.get(entry[Column.PLAYER], ""), entry[Column.PATH], entry[Column.DETAILS]])
	for word in _filter.text.split(" ", false):
		if not text.containsn(word):
			return false
	return true


func _fill(row: TreeItem, entry: Array) -> void:
	var local: float = entry[Column.TIME] + 60 * Time.get_time_zone_from_system()["bias"]
	var count: int = entry[Column.COUNT]
	row.set_text(Column.TIME, "%s.%03d" % [Time.get_time_string_from_unix_time(int(local)), int(fmod(local, 1.0) * 1000.0)])
	row.set_text(Column.KIND, entry[Column.KIND] + (" ×%d" % count if count > 1 else ""))
	row.set_icon(Column.KIND, Style.icon(ICONS[entry[Column.KIND]]))
	_table.set_player(row, Column.PLAYER, entry[Column.PLAYER], _names, "Server")
	row.set_text(Column.PATH, entry[Column.PATH].trim_prefix("/root/"))
	row.set_text(Column.DETAILS, entry[Column.DETAILS])
	_table.set_warning(row, Column.DETAILS, entry[Column.KIND] == "Rejection")
