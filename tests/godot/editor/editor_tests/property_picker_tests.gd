@tool
extends "suite.gd"

const PropertyPicker := preload("res://addons/synced_node/editor/property_picker.gd")

var node: SyncedNode
var picker: PropertyPicker


func before_each() -> void:
	await super()
	node = scene_node(^"Lamp/SyncedNode")
	picker = await inspect(node, PropertyPicker)


func test_the_picker_replaces_both_arrays() -> void:
	var raw := 0
	for editor: EditorProperty in EditorInterface.get_inspector().find_children("*", "EditorProperty", true, false):
		if editor != picker and str(editor.get_edited_property()) in ["confirmed_properties", "live_properties"]:
			raw += 1
	check_equal(raw, 0, "raw array editors")
	check_equal(shown(), PackedStringArray(["visible"]), "rows")


func test_added_properties_default_to_the_confirmed_lane_except_for_movement() -> void:
	picker.add_property("Bulb:light_energy")
	picker.add_property("transform")
	check_equal(node.confirmed_properties, PackedStringArray(["visible", "Bulb:light_energy"]), "confirmed")
	check_equal(node.live_properties, PackedStringArray(["transform"]), "live")
	check_equal(shown(), PackedStringArray(["Bulb:light_energy", "transform", "visible"]), "rows")


func test_adding_can_be_undone_and_redone() -> void:
	picker.add_property("Bulb:light_energy")
	await undo()
	check_equal(node.confirmed_properties, PackedStringArray(["visible"]), "after undo")
	check_equal(shown(), PackedStringArray(["visible"]), "rows after undo")
	await redo()
	check_equal(node.confirmed_properties, PackedStringArray(["visible", "Bulb:light_energy"]), "after redo")


func test_a_property_is_not_added_twice_on_either_lane() -> void:
	picker.add_property("transform")
	picker.add_property("transform")
	picker.add_property("visible")
	check_equal(node.confirmed_properties, PackedStringArray(["visible"]), "confirmed")
	check_equal(node.live_properties, PackedStringArray(["transform"]), "live")
	check_equal(picker.note.visible, true, "note shown")


func test_the_lane_switch_moves_a_property_in_one_step() -> void:
	row("visible").lane_button.item_selected.emit(1)
	check_equal(node.confirmed_properties, PackedStringArray(), "confirmed")
	check_equal(node.live_properties, PackedStringArray(["visible"]), "live")
	await undo()
	check_equal(node.confirmed_properties, PackedStringArray(["visible"]), "confirmed after undo")
	check_equal(node.live_properties, PackedStringArray(), "live after undo")
	check_equal(row("visible").lane_button.selected, 0, "switch after undo")


func test_removing_a_property_can_be_undone() -> void:
	row("visible").remove_button.pressed.emit()
	check_equal(node.confirmed_properties, PackedStringArray(), "confirmed")
	check_equal(shown(), PackedStringArray(), "rows")
	await undo()
	check_equal(node.confirmed_properties, PackedStringArray(["visible"]), "confirmed after undo")


func test_a_property_that_does_not_exist_is_marked_in_its_row() -> void:
	picker.add_property("Bulb:colour")
	check_equal(row("Bulb:colour").warning_label.text, "Bulb has no property “colour”.", "warning")
	check_equal(row("visible").warning_label.visible, false, "warning of a good row")


func test_a_property_that_is_listed_twice_is_marked_once() -> void:
	node.live_properties = ["visible"]
	picker.update_property()
	var warnings := PackedStringArray()
	for shown_row: PropertyPicker.PropertyRow in picker.rows.get_children():
		warnings.append(shown_row.warning_label.text)
	check_equal(warnings, PackedStringArray(["", "This property is listed twice."]), "warnings")


func test_the_transform_is_offered_first() -> void:
	picker.add_button.pressed.emit()
	await settle()
	check_equal(picker.menu.get_item_text(0), "Position and rotation (transform)", "first item")
	await choose_item(0)
	check_equal(node.live_properties, PackedStringArray(["transform"]), "live")


func test_a_child_property_can_be_added_through_the_menu_and_dialogs() -> void:
	picker.add_button.pressed.emit()
	await choose_item(-1)
	await choose(&"SceneTreeDialog", scene_node(^"Lamp/Bulb").get_path())
	await choose_item(-1)
	await choose(&"PropertySelector", "light_color")
	check_equal(node.confirmed_properties, PackedStringArray(["visible", "Bulb:light_color"]), "confirmed")


func test_a_subproperty_of_the_root_gets_a_valid_path() -> void:
	picker.add_button.pressed.emit()
	await choose_item(-2)
	await choose(&"PropertySelector", "rotation:y")
	check_equal(node.confirmed_properties, PackedStringArray(["visible", ".:rotation:y"]), "confirmed")


func test_a_variable_without_export_is_offered_if_it_can_be_synced() -> void:
	scene_node(^"Lamp").set_script(load("res://lamp.gd"))
	picker.add_button.pressed.emit()
	var items := range(picker.menu.item_count).map(picker.menu.get_item_text)
	check_equal("area" in items, false, "a Rect2 is offered")
	await choose_item(items.find("fuel"))
	check_equal(node.confirmed_properties, PackedStringArray(["visible", "fuel"]), "confirmed")


func test_a_node_outside_the_root_is_refused() -> void:
	picker.add_button.pressed.emit()
	await choose_item(-1)
	await choose(&"SceneTreeDialog", scene_node(^"Bystander").get_path())
	check_equal(node.confirmed_properties, PackedStringArray(["visible"]), "confirmed")
	check_equal(picker.note.text, "Choose Lamp or a node below it.", "note")


func test_adding_a_property_clears_the_unused_node_warning_and_undo_restores_it() -> void:
	await check_warned(node, "")
	row("visible").remove_button.pressed.emit()
	await check_warned(node, "Nothing is synced yet")
	picker.add_property("transform")
	await check_warned(node, "")
	await undo()
	await check_warned(node, "Nothing is synced yet")


func test_enum_choices_are_shown_as_words() -> void:
	var choices := PackedStringArray()
	for button: OptionButton in EditorInterface.get_inspector().find_children("*", "OptionButton", true, false):
		for index in button.item_count:
			choices.append(button.get_item_text(index))
	check_equal("When Free" in choices and "XR" in choices and "WhenFree" not in choices, true, ", ".join(choices))


func test_long_paths_are_shown_whole_in_the_default_dock() -> void:
	var width := picker.size.x
	var paths := ["InputSynchronizer:shoot_target", "Model/Skeleton/RightHand/Weapon/Muzzle/Flash:light_volumetric_fog_energy"]
	for path: String in paths:
		picker.add_property(path)
	await settle()
	check_equal(picker.size.x <= maxf(width, 300.0), true, "the dock keeps its width")
	for path: String in paths:
		var label := row(path).path_label
		var last := label.get_character_bounds(path.length() - 1)
		check_equal(last.has_area() and Rect2(Vector2.ZERO, label.size).has_point(last.get_center()), true, "the end of %s is visible" % path)
	check_equal(row(paths[1]).path_label.size.x > 0.75 * picker.rows.size.x, true, "the path has the row's width")


func shown() -> PackedStringArray:
	var paths := PackedStringArray()
	for shown_row: PropertyPicker.PropertyRow in picker.rows.get_children():
		paths.append(shown_row.path)
	return paths


func row(path: String) -> PropertyPicker.PropertyRow:
	return picker.rows.get_child(shown().find(path))


## Chooses an item of the picker's menu, counted from the end if negative.
func choose_item(index: int) -> void:
	await settle()
	check_equal(picker.menu.visible, true, "menu open")
	picker.menu.hide()
	picker.menu.index_pressed.emit(posmod(index, picker.menu.item_count))
	await settle()


## Confirms the newest dialog of a class, as its user would.
func choose(dialog_class: StringName, selected: Variant) -> void:
	await settle()
	var dialogs := EditorInterface.get_base_control().find_children("*", dialog_class, true, false)
	if dialogs.is_empty():
		check_equal("no dialog", dialog_class, "open dialog")
		return
	(dialogs[-1] as Window).hide()
	dialogs[-1].emit_signal(&"selected", selected)
	await settle()
