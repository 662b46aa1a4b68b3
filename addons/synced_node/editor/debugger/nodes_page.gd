@tool
extends VBoxContainer
## The synced nodes, with the busiest first.

signal filter_changed

const Style := preload("style.gd")
const Table := preload("table.gd")
enum Column { PATH, OWNER, AUTHORITY, RATE, LIVE_SENT, LIVE_RECEIVED, CONFIRMED_SENT, CONFIRMED_RECEIVED, TOTAL }
const LAYOUT: Array[Array] = [
	["Node", -1, HORIZONTAL_ALIGNMENT_LEFT, "The root that a SyncedNode replicates."],
	["Owner", 140, HORIZONTAL_ALIGNMENT_LEFT, "The player who may write the node by default."],
	["Authority", 140, HORIZONTAL_ALIGNMENT_LEFT, "The owner. Without one, the player who simulates the body, or else the host."],
	["Rate", 108, HORIZONTAL_ALIGNMENT_RIGHT, "Both lanes and both directions, in the last second."],
	["Live Up", 108, HORIZONTAL_ALIGNMENT_RIGHT, "Live values, tracker samples and unreliable calls that this game sends."],
	["Live Down", 108, HORIZONTAL_ALIGNMENT_RIGHT, "Live values, tracker samples and unreliable calls that this game receives."],
	["Conf. Up", 108, HORIZONTAL_ALIGNMENT_RIGHT, "Confirmed writes and calls that this game proposes."],
	["Conf. Down", 108, HORIZONTAL_ALIGNMENT_RIGHT, "Confirmed writes and calls that this game receives, including its own."],
	["Total", 90, HORIZONTAL_ALIGNMENT_RIGHT, "All bytes since the recording began."],
]
const SHOWN_MAX := 200
const KEPT_MAX := 2000
## The bytes per second from which a node is highlighted.
const RATE_HIGH := 10.0 * 1024.0
## The number of samples for which a node stays in the table after the game last named it.
const LIFETIME := 60

var _filter := Style.filter_field("Filter Nodes")
var _note := Style.note()
var _table := Table.new(LAYOUT)
var _names: Dictionary[int, String]
## The cells of each node by [enum Column], and the samples in which it was last named and busy.
var _nodes: Dictionary[int, Dictionary] = {}
var _sample_count := 0
var _seconds := 1.0
var _sorted_by := Column.RATE
var _selected: Variant = null


func _init(names: Dictionary[int, String] = {}) -> void:
	name = "Nodes"
	_names = names
	var bar := HBoxContainer.new()
	bar.add_child(_filter)
	bar.add_child(_note)
	add_child(bar)
	add_child(_table)
	_note.horizontal_alignment = HORIZONTAL_ALIGNMENT_RIGHT
	_filter.text_changed.connect(func(_text: String) -> void:
		filter_changed.emit()
		refresh())
	_table.item_selected.connect(func() -> void: _selected = _table.get_selected().get_metadata(0))
	_table.column_title_clicked.connect(func(column: int, _button: int) -> void:
		_sorted_by = column as Column
		refresh())


func get_filter() -> String:
	return _filter.text


func add_sample(sample: Dictionary) -> void:
	_sample_count += 1
	_seconds = maxf(sample["seconds"], 0.1)
	_note.text = "Synced nodes: %d. With traffic: %d." % [sample["nodes"], sample["active_nodes"]]
	var lifetime := LIFETIME if _nodes.size() < KEPT_MAX else 2
	for id: int in _nodes.keys():
		var node := _nodes[id]
		if _sample_count - node["named_in"] > lifetime:
			_nodes.erase(id)
		elif _sample_count - node["busy_in"] > 1:
			_set_bytes(node, [0, 0, 0, 0])


## Each row is [code][id, path, owner, authority][/code], and may continue with four sizes in bytes.
func add_rows(rows: Array) -> void:
	for row: Array in rows:
		if not _nodes.has(row[0]):
			_nodes[row[0]] = {Column.TOTAL: 0, "id": row[0], "busy_in": 0}
			_set_bytes(_nodes[row[0]], [0, 0, 0, 0])
		var node := _nodes[row[0]]
		node[Column.PATH] = row[1].trim_prefix("/root/") if row[1] else "(messages and the session)"
		node[Column.OWNER] = row[2]
		node[Column.AUTHORITY] = row[3]
		node["named_in"] = _sample_count
		if row.size() > 4:
			node["busy_in"] = _sample_count
			_set_bytes(node, row.slice(4))


func clear() -> void:
	_nodes.clear()
	_note.text = ""


func refresh() -> void:
	var filter := _filter.text
	var shown := _nodes.values().filter(func(node: Dictionary) -> bool: return filter.is_empty() or node[Column.PATH].containsn(filter))
	shown.sort_custom(_is_before)
	var rows := _table.resize(mini(shown.size(), SHOWN_MAX), "No node matches the filter." if filter else "No synced nodes yet.")
	_table.deselect_all()
	for column in LAYOUT.size():
		_table.set_column_title(column, LAYOUT[column][0] + (" ▾" if column == _sorted_by else ""))
	for index in rows.size():
		_fill(rows[index], shown[index])


func _set_bytes(node: Dictionary, bytes: Array) -> void:
	node[Column.RATE] = 0.0
	for flow in 4:
		node[Column.LIVE_SENT + flow] = bytes[flow] / _seconds
		node[Column.RATE] += bytes[flow] / _seconds
		node[Column.TOTAL] += bytes[flow]


func _is_before(one: Dictionary, other: Dictionary) -> bool:
	if _sorted_by != Column.PATH:
		for column: int in [_sorted_by, Column.TOTAL]:
			if one[column] != other[column]:
				return one[column] > other[column]
	return one[Column.PATH].naturalnocasecmp_to(other[Column.PATH]) < 0


func _fill(row: TreeItem, node: Dictionary) -> void:
	row.set_metadata(0, node["id"])
	row.set_text(Column.PATH, node[Column.PATH])
	_table.set_player(row, Column.OWNER, node[Column.OWNER], _names, "Nobody")
	_table.set_player(row, Column.AUTHORITY, node[Column.AUTHORITY], _names, "Server")
	for column in range(Column.RATE, Column.TOTAL):
		row.set_text(column, Style.rate(node[column]) if node[column] > 0.0 else Style.UNKNOWN)
		_table.set_warning(row, column, node[column] >= RATE_HIGH)
	row.set_text(Column.TOTAL, String.humanize_size(node[Column.TOTAL]))
	if node["id"] == _selected:
		row.select(0)
