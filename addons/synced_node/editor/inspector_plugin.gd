@tool
extends EditorInspectorPlugin
## Replaces the inspector's editors for string arrays with property and scene pickers.

const PropertyPicker := preload("property_picker.gd")
const ScenePicker := preload("scene_picker.gd")
const SyncedProperties := preload("synced_properties.gd")


func _can_handle(object: Object) -> bool:
	return object is SyncedNode or object is SyncedSpawner


func _parse_property(object: Object, type: Variant.Type, name: String, hint: PropertyHint,
		hint_string: String, usage: int, wide: bool) -> bool:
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


## Converts "WhenFree,ByOwner" to "When Free,By Owner".
func _readable(entries: String) -> String:
	var words := Array(entries.split(",")).map(func(entry: String) -> String: return entry.capitalize().replace("Xr", "XR"))
	return ",".join(words)
