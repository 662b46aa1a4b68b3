@tool
extends "suite.gd"

const PropertyCheck := preload("res://addons/synced_node/editor/property_check.gd")

var node: SyncedNode


func before_each() -> void:
	await super()
	node = scene_node(^"Lamp/SyncedNode")


func test_properties_of_the_root_and_of_a_child_are_found() -> void:
	check_equal(PropertyCheck.problem(node, "transform"), "", "of the root")
	check_equal(PropertyCheck.problem(node, "Bulb:light_color"), "", "of a child")


func test_an_unsupported_type_is_reported_by_name() -> void:
	check_equal(PropertyCheck.problem(node, "Bulb:light_projector"),
			"A value of type Object cannot be replicated.", "object")


func test_a_path_to_a_missing_node_is_reported() -> void:
	check_equal(PropertyCheck.problem(node, "Gone:visible"), "The node does not exist.", "node")
	node.root_path = ^"../Nowhere"
	check_equal(PropertyCheck.problem(node, "visible"), "Root Path does not point to a node.", "root")


func test_a_path_is_written_relative_to_the_root() -> void:
	var lamp := scene_node(^"Lamp")
	check_equal(PropertyCheck.path_to(lamp, lamp, "visible"), "visible", "of the root")
	check_equal(PropertyCheck.path_to(lamp, scene_node(^"Lamp/Bulb"), "visible"), "Bulb:visible", "of a child")


func test_variables_without_export_are_found() -> void:
	scene_node(^"Lamp").set_script(load("res://lamp.gd"))
	scene_node(^"Lamp/Bulb").set_script(load("res://dynamic.gd"))
	var paths := PackedStringArray(["fuel", "anything", "score", ".:aim:y", "holder", "Bulb:made_up"])
	for path in paths:
		check_equal(PropertyCheck.problem(node, path), "", path)
	node.confirmed_properties = ["gone"]
	await check_warns(node, "has no property \"gone\"")
	check_equal(PropertyCheck.problem(node, "gone"), "Lamp has no property “gone”.", "no variable")
	node.confirmed_properties = paths
	await check_warns(node, "")
	node.confirmed_properties = ["area"]
	await check_warns(node, "cannot be synced")
	check_equal(PropertyCheck.problem(node, "area"), "A value of type Rect2 cannot be replicated.", "type")


func test_a_misspelled_subproperty_gets_the_right_path_as_a_hint() -> void:
	var hints := {"rotation:y": ".:rotation:y", "scale.x": ".:scale:x", "Bulb/rotation:y": "Bulb:rotation:y"}
	for path: String in hints:
		check_equal(PropertyCheck.problem(node, path), "This is not a valid property path. Write “%s”." % hints[path], path)
		check_equal(PropertyCheck.problem(node, hints[path]), "", hints[path])
		node.live_properties = [path]
		await check_warns(node, "write \"%s\"" % hints[path])
