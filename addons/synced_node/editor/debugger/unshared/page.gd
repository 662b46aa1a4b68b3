@tool
extends VBoxContainer
## Lists what differs between the running games, asks what is meant, and offers to sync it.

const Style := preload("../style.gd")
const Table := preload("../table.gd")
const Comparison := preload("comparison.gd")
const Finding := preload("finding.gd")
const Remedy := preload("remedy.gd")
const SourceLines := preload("source_lines.gd")
const LAYOUT: Array[Array] = [
	["Node", -2, HORIZONTAL_ALIGNMENT_LEFT, "The node's path in a game that has it."],
	["Property", -1, HORIZONTAL_ALIGNMENT_LEFT, "A property or a script variable that nothing syncs."],
	["Finding", 170, HORIZONTAL_ALIGNMENT_LEFT, "The manual's page on porting a game explains each kind."],
	["In Each Game", -3, HORIZONTAL_ALIGNMENT_LEFT, "The values at the last comparison."],
]
const SHOWN_MAX := 200
const QUESTION := "Is this shared, personal or only for show?"
## The title, the tooltip and the advice of each answer.
const ANSWERS := {
	Finding.Answer.SHARED: ["Shared", "All players must agree on it, like a door or a team's score.", ""],
	Finding.Answer.PERSONAL: ["Personal", "Each player has their own, like health or a menu.",
			"Leave it unsynced, and change it only in the game of the player concerned."],
	Finding.Answer.SHOW: ["For Show", "It only displays something else, like a label or a spark.",
			"Leave it unsynced. Set it from the setter of a synced variable, or from a call."],
}

var _comparison: Comparison
var _table := Table.new(LAYOUT)
var _filter := Style.filter_field("Filter Nodes and Properties")
var _shows_local := CheckBox.new()
var _late := Button.new()
var _answers := ButtonGroup.new()
var _open := Button.new()
var _apply := Button.new()
var _advice := Style.note()
var _selected: Finding
var _remedy: Remedy
var _lines: Array[Dictionary] = []
var _count := 0


func _init(comparison: Comparison = null) -> void:
	name = "Not Shared"
	_comparison = comparison
	_shows_local.tooltip_text = "Also list menus, sounds, values that keep changing in every game,\nand what you have called personal or for show."
	_answers.allow_unpress = true
	_late.text = "Add Late Joiner"
	_late.tooltip_text = "Start another instance, to see what a player lacks who joins now.\nIt gets a guest's drivers and user arguments, and runs without a headset."
	_open.text = "Open Script"
	_advice.mouse_filter = Control.MOUSE_FILTER_PASS
	var bar := HBoxContainer.new()
	for control: Control in [_filter, _shows_local, _late, VSeparator.new()] + ANSWERS.keys().map(_answer_button) + [VSeparator.new(), _open, _apply]:
		bar.add_child(control)
	for control: Control in [bar, _table, _advice]:
		add_child(control)
	_filter.text_changed.connect(refresh.unbind(1))
	_shows_local.pressed.connect(refresh)
	_late.pressed.connect(func() -> void: EditorInterface.get_editor_toaster().push_toast(_comparison.add_late_joiner()))
	_open.pressed.connect(_open_script)
	_apply.pressed.connect(func() -> void: EditorInterface.get_editor_toaster().push_toast(_remedy.apply()))
	_table.item_selected.connect(func() -> void: _select(_table.get_selected().get_metadata(0)))
	_select(null)


## Returns the number of findings that are not probably local, as of the last refresh.
func count() -> int:
	return _count


func has_late_joiner() -> bool:
	return _comparison.count_late_joiners() > 0


func clear() -> void:
	_comparison.clear()
	_count = 0


func refresh() -> void:
	var findings := _comparison.get_findings()
	var shown := []
	_count = 0
	_late.disabled = not _comparison.has_result() or not _comparison.is_running()
	for finding: Finding in findings.values():
		var is_local := finding.is_local()
		var label := "%s %s" % [finding.describe_node(), finding.property]
		_count += int(not is_local)
		if (_shows_local.button_pressed or not is_local) and (_filter.text.is_empty() or label.containsn(_filter.text)):
			shown.append([int(is_local), label, shown.size(), finding])
	shown.sort()
	_shows_local.text = "Probably Local (%d)" % (findings.size() - _count)
	var rows := _table.resize(mini(shown.size(), SHOWN_MAX), _placeholder())
	_table.deselect_all()
	for index in rows.size():
		_fill(rows[index], shown[index][3], shown[index][0])
	# An answer may hide its row. It stays selected, so that a second click can take the answer back.
	if _table.get_selected() == null and not (_selected != null and _selected.get_lasting_key() in findings):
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
	row.set_text(0, finding.describe_node())
	row.set_text(1, finding.property if finding.property else "(the node)")
	row.set_text(2, Finding.TITLES[finding.kind])
	row.set_text(3, finding.describe_values())
	_table.set_warning(row, 1, not is_local)
	if _is_selected(finding):
		row.select(0)


func _is_selected(finding: Finding) -> bool:
	return finding != null and _selected != null and finding.get_key() == _selected.get_key()


func _select(finding: Finding) -> void:
	if _is_selected(finding):
		return
	_selected = finding
	_lines.assign(SourceLines.find(finding) if finding else [])
	_show_selection()


func _show_selection() -> void:
	var answer := _selected.get_answer() if _selected else Finding.Answer.NONE
	# A remedy loads scenes, which takes time and may print their errors.
	_remedy = Remedy.new(_selected) if answer == Finding.Answer.SHARED else null
	for button in _answers.get_buttons():
		button.disabled = _selected == null
		button.set_pressed_no_signal(button.get_meta(&"answer") == answer)
	_open.disabled = _lines.is_empty()
	_apply.disabled = _remedy == null or not _remedy.can_apply()
	_apply.text = _remedy.get_title() if _remedy else "Add SyncedNode"
	if _selected == null:
		_advise("")
		return
	var advice: String = QUESTION if answer == Finding.Answer.NONE else ANSWERS[answer][2]
	_advise((advice if advice else _remedy.get_advice()) + (" See %s." % SourceLines.describe(_lines) if _lines else ""))


func _advise(text: String) -> void:
	_advice.text = text
	_advice.tooltip_text = text


func _answer_button(answer: Finding.Answer) -> Button:
	var button := Button.new()
	button.text = ANSWERS[answer][0]
	button.tooltip_text = ANSWERS[answer][1] + "\nThe answer also holds in later runs. Click again to take it back."
	button.toggle_mode = true
	button.button_group = _answers
	button.set_meta(&"answer", answer)
	button.pressed.connect(func() -> void:
		_selected.set_answer(Finding.Answer.NONE if _selected.get_answer() == answer else answer)
		_show_selection()
		refresh())
	return button


func _open_script() -> void:
	EditorInterface.edit_script(load(_lines[0].file), _lines[0].line)
	EditorInterface.set_main_screen_editor("Script")
