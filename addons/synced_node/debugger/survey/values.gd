extends RefCounted
## Reads the properties of nodes as plain values of a bounded size.

## The properties that the inspector shows, although a scene stores them in another form.
const UNSTORED: Array[String] = ["position", "rotation", "scale", "current_animation"]
## The engine changes these by itself, or they mean nothing to a player.
const SKIPPED: Array[String] = [
	"linear_velocity", "angular_velocity", "sleeping", "physics_interpolation_mode", "editor_description",
	"process_priority", "process_physics_priority", "render_target_update_mode", "caret_column",
	"process_thread_group_order", "process_thread_messages",
]
## The properties of [Control] itself follow from the window and the layout.
const SKIPPED_CLASSES: Array[StringName] = [&"Control", &"Viewport", &"SubViewport"]
const ELEMENTS_MAX := 64
const TEXT_MAX := 200

## The default of each compared property, by class.
var _defaults: Dictionary[StringName, Dictionary] = {}
var _variables: Dictionary[Script, PackedStringArray] = {}
var _elements_left := 0


## Returns the script's variables, and the engine's properties that differ from their defaults.
func read(node: Node, covered: PackedStringArray) -> Dictionary:
	var values := {}
	var defaults: Dictionary = _defaults_of(node.get_class())
	for property: StringName in defaults.keys() + Array(_variables_of(node.get_script())):
		var value: Variant = node.get(property)
		if not is_same(value, defaults.get(property, self)) and String(property) not in covered:
			_elements_left = ELEMENTS_MAX
			values[String(property)] = _plain(value)
	return values


func _defaults_of(type: StringName) -> Dictionary:
	if type not in _defaults:
		_defaults[type] = {}
		var base := type
		while base != &"Object":
			for property: Dictionary in [] if base in SKIPPED_CLASSES else ClassDB.class_get_property_list(base, true):
				var is_stored: bool = property.usage & PROPERTY_USAGE_DEFAULT == PROPERTY_USAGE_DEFAULT
				if (is_stored or property.name in UNSTORED) and property.name not in SKIPPED and _is_plain(property.type):
					_defaults[type][StringName(property.name)] = ClassDB.class_get_property_default_value(type, property.name)
			base = ClassDB.get_parent_class(base)
	return _defaults[type]


## Leaves out the variables of addons, and those with a getter, which is code of the game.
func _variables_of(script: Script) -> PackedStringArray:
	if script == null:
		return []
	if script not in _variables:
		var addon := script
		while addon != null and not addon.resource_path.begins_with("res://addons/"):
			addon = addon.get_base_script()
		var members := script.get_script_method_list()
		if addon != null:
			members.append_array(addon.get_script_property_list())
		var names := members.map(func(member: Dictionary) -> String: return member.name)
		var variables := PackedStringArray()
		for property in script.get_script_property_list():
			var is_own: bool = property.name not in names and "@%s_getter" % property.name not in names
			if property.usage & PROPERTY_USAGE_SCRIPT_VARIABLE and is_own and _is_plain(property.type):
				variables.append(property.name)
		_variables[script] = variables
	return _variables[script]


func _is_plain(type: int) -> bool:
	return type not in [TYPE_OBJECT, TYPE_RID, TYPE_CALLABLE, TYPE_SIGNAL]


## Copies the start of a value. Objects have other ids in each game, and become null.
func _plain(value: Variant) -> Variant:
	_elements_left -= 1
	var type := typeof(value)
	if type == TYPE_STRING and value.length() > TEXT_MAX:
		return "%s… (%d)" % [value.left(TEXT_MAX), value.length()]
	if type < TYPE_DICTIONARY:
		return value if _is_plain(type) else null
	if type == TYPE_DICTIONARY and value.size() * 2 > _elements_left:
		return "%d entries" % value.size()  # Their order may differ between games.
	if type == TYPE_DICTIONARY:
		var entries := {}
		for key: Variant in value:
			entries[_plain(key)] = _plain(value[key])
		return entries
	var elements := []
	for element: Variant in value:
		if _elements_left <= 0:
			elements.append("… (%d)" % value.size())
			break
		elements.append(_plain(element))
	return elements
