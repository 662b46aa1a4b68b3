@tool
extends "suite.gd"

const PropertyPicker := preload("res://addons/synced_node/editor/property_picker.gd")
const OPTIONS: Array[StringName] = [&"hide_latency", &"confirm_contacts", &"favor_attacker"]


func test_options_for_bodies_appear_on_bodies_and_where_they_were_changed() -> void:
	var lamp: SyncedNode = scene_node(^"Lamp/SyncedNode")
	check_equal(await _offered(scene_node(^"Ball/BallSyncedNode")), OPTIONS, "on a body")
	check_equal(await _offered(lamp), [], "on a lamp")
	lamp.hide_latency = false
	check_equal(await _offered(lamp), [&"hide_latency"], "with a stored value")
	var ray := RayCast3D.new()
	lamp.add_sibling(ray)
	ray.owner = lamp.owner
	check_equal(await _offered(lamp), OPTIONS, "with a ray")


func _offered(node: SyncedNode) -> Array:
	EditorInterface.inspect_object(null)
	await inspect(node, PropertyPicker)
	var editors := EditorInterface.get_inspector().find_children("*", "EditorProperty", true, false)
	return OPTIONS.filter(editors.map(func(editor: EditorProperty) -> StringName: return editor.get_edited_property()).has)
