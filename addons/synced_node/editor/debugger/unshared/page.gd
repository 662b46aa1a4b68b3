@tool
extends VBoxContainer
## Lists what differs between the running games, and offers to sync it.

const Style := preload("../style.gd")
const Table := preload("../table.gd")
const Comparison := preload("comparison.gd")
const Finding := preload("finding.gd")
const Remedy := preload("remedy.gd")
const LAYOUT: Array[Array] = [
	["Node", -2, HORIZONTAL_ALIGNMENT_LEFT, "The node's path in a game that has it."],
	["Property", -1, HORIZONTAL_ALIGNMENT_LEFT, "A property or a script variable that nothing syncs."],
	["In Each Game", -4, HORIZONTAL_ALIGNMENT_LEFT, "The values at the last comparison."],
]
const SHOWN_MAX := 200

var _comparison: Comparison
var _table := Table.new(LAYOUT)
var _filter := Style.filter_field("Filter Nodes and Properties")
var _shows_local := CheckBox.new()
var _ignore := Button.new()
var _apply := Button.new()
var _advice := Style.note()
var _selected: Finding
var _remedy: Remedy
var _count := 0


func _init(comparison: Comparison = null) -> void:
	name = "Not Shared"
	_comparison = comparison
	_shows_local.tooltip_text = "Also list menus, sounds, variables that start with an underscore,\nvalues that keep changing in every game, and what you have ignored."
	_ignore.text = "Ignore"
	_ignore.toggle_mode = true
	_ignore.tooltip_text = "Count the selected row as local, also in later runs."
	_advice.mouse_filter = Control.MOUSE_FILTER_PASS
	var bar := HBoxContainer.new()
	for control: Control in [_filter, _shows_local, _ignore, _apply]:
		bar.add_child(control)
	for control: Control in [bar, _table, _advice]:
		add_child(control)
	_filter.text_changed.connect(refresh.unbind(1))
	_shows_local.pressed.connect(refresh)
	_ignore.toggled.connect(_on_ignore_toggled)
	_apply.pressed.connect(func() -> void: EditorInterface.get_editor_toaster().push_toast(_remedy.apply()))
	_table.item_selected.connect(func() -> void: _select(_table.get_selected().get_metadata(0)))
	_select(null)


## Returns the number of findings that are not probably local, as of the last refresh.
func count() -> int:
	return _count


func clear() -> void:
	_comparison.clear()
	_count = 0


func refresh() -> void:
	var ignored := _ignored()
	var findings := _comparison.get_findings()
	var shown := []
	_count = 0
	for finding: Finding in findings:
		var is_local := finding.is_probably_local() or finding.get_lasting_key() in ignored
		var label := "%s %s" % [finding.node.path, finding.property]
		_count += int(not is_local)
		if (_shows_local.button_pressed or not is_local) and (_filter.text.is_empty() or label.containsn(_filter.text)):
			shown.append([int(is_local), label, shown.size(), finding])
	shown.sort()
	_shows_local.text = "Probably Local (%d)" % (findings.size() - _count)
	var rows := _table.resize(mini(shown.size(), SHOWN_MAX), _placeholder())
	_table.deselect_all()
	for index in rows.size():
		_fill(rows[index], shown[index][3], shown[index][0])
	if _table.get_selected() == null:
		_select(null)
		if not _comparison.is_complete():
			_advise("The level is too large, so only a part was compared.")
		elif rows:
			_advise("Showing %d of %d. Select a row to see how to share it." % [rows.size(), shown.size()])


func _placeholder() -> String:
	if _comparison.has_result():
		return "No difference matches the filter." if _filter.text else "No differences. Play in one game, and watch this list."
	if _comparison.is_running():
		return "Comparing the games… (%d nodes)" % _comparison.count_received()
	return "Run two instances in one session: Debug > Customize Run Instances."


func _fill(row: TreeItem, finding: Finding, is_local: bool) -> void:
	row.set_metadata(0, finding)
	row.set_text(0, finding.node.path)
	row.set_text(1, finding.property if finding.property else "(the node)")
	row.set_text(2, finding.describe_values())
	_table.set_warning(row, 1, not is_local)
	if _is_selected(finding):
		row.select(0)


func _is_selected(finding: Finding) -> bool:
	return finding != null and _selected != null and finding.get_key() == _selected.get_key()


func _select(finding: Finding) -> void:
	if _is_selected(finding):
		return
	_selected = finding
	_remedy = Remedy.new(finding) if finding else null
	_ignore.disabled = finding == null
	_ignore.set_pressed_no_signal(finding != null and finding.get_lasting_key() in _ignored())
	_apply.disabled = finding == null or not _remedy.can_apply()
	_apply.text = _remedy.get_title() if finding else "Add SyncedNode"
	_advise(_remedy.get_advice() if finding else "")


func _advise(text: String) -> void:
	_advice.text = text
	_advice.tooltip_text = text


func _ignored() -> Dictionary:
	return EditorInterface.get_editor_settings().get_project_metadata("synced_node", "ignored_differences", {})


func _on_ignore_toggled(is_ignored: bool) -> void:
	var ignored := _ignored().duplicate()
	if is_ignored:
		ignored[_selected.get_lasting_key()] = true
	else:
		ignored.erase(_selected.get_lasting_key())
	EditorInterface.get_editor_settings().set_project_metadata("synced_node", "ignored_differences", ignored)
	refresh()
