@tool
extends EditorInspectorPlugin
## Replaces the inspector's editors for string arrays with property and scene pickers. Hides the
## options that have no effect on a node.

const PropertyPicker := preload("property_picker.gd")
const ScenePicker := preload("scene_picker.gd")
const SyncedProperties := preload("synced_properties.gd")


func _init() -> void:
	EditorInterface.get_inspector().property_edited.connect(_on_property_edited, CONNECT_DEFERRED)


func _can_handle(object: Object) -> bool:
	return object is SyncedNode or object is SyncedSpawner


func _parse_property(object: Object, type: Variant.Type, name: String, hint: PropertyHint,
		hint_string: String, usage: int, wide: bool) -> bool:
	if object is SyncedNode and _is_irrelevant(object, name):
		return true
	var entries := _readable(hint_string)
	if type == TYPE_INT and hint == PROPERTY_HINT_ENUM and entries != hint_string:
		# This calls _parse_property() again, with the readable entries.
		add_property_editor(name, EditorInspector.instantiate_property_editor(object, type, name, hint, entries, usage, wide))
		return true
	if name == SyncedProperties.CONFIRMED:  # One picker edits both arrays.
		add_property_editor_for_multiple_properties("Synced Properties", SyncedProperties.LANES, PropertyPicker.new())
	if name == ScenePicker.PROPERTY:
		add_property_editor(name, ScenePicker.new())
	return name == ScenePicker.PROPERTY or name in SyncedProperties.LANES


func _on_property_edited(property: String) -> void:
	var synced := EditorInterface.get_inspector().get_edited_object() as SyncedNode
	if synced != null and property in ["root_path", "tracker"]:
		synced.notify_property_list_changed()


## An option that was changed stays visible, so that it can be changed back.
func _is_irrelevant(synced: SyncedNode, property: String) -> bool:
	match property:
		"hide_latency":
			return synced.hide_latency and not _is_rigid(synced.get_root())
		"stick_mask":
			return synced.stick_mask == 0 and synced.get_root() is not RigidBody3D
		"confirm_contacts", "favor_attacker":
			return not (synced.confirm_contacts or synced.favor_attacker or _can_collide(synced))
	return false


func _is_rigid(root: Node) -> bool:
	return root is RigidBody3D or root is RigidBody2D


func _can_collide(synced: SyncedNode) -> bool:
	var root := synced.get_root()
	if _is_rigid(root) or root is CollisionObject3D or root is RayCast3D or synced.tracker:
		return true
	return root is Node3D and (root.find_children("*", "CollisionObject3D") or root.find_children("*", "RayCast3D"))


## Converts "WhenFree,ByOwner" to "When Free,By Owner".
func _readable(entries: String) -> String:
	var words := Array(entries.split(",")).map(func(entry: String) -> String: return entry.capitalize().replace("Xr", "XR"))
	return ",".join(words)
