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
## The addons whose variables no game has to sync. Any other folder may hold a game's own scripts.
const KNOWN_ADDONS: Array[String] = ["res://addons/synced_node/", "res://addons/godot-xr-tools/"]
const COLLECTIONS: Array[int] = [TYPE_ARRAY, TYPE_DICTIONARY]
const ELEMENTS_MAX := 64
## A value that is too large to copy is compared by a hash of this many times as many elements.
const HASHED_PER_COPIED := 16
const DEPTH_MAX := 6
const TEXT_MAX := 200
const SURFACES_MAX := 8
## Stands for the color of whichever material a node is drawn with.
const ALBEDO := "(albedo color)"
const COMPONENTS := {
	TYPE_VECTOR2: ["x", "y"], TYPE_VECTOR2I: ["x", "y"], TYPE_VECTOR3: ["x", "y", "z"], TYPE_VECTOR3I: ["x", "y", "z"],
	TYPE_VECTOR4: ["x", "y", "z", "w"], TYPE_COLOR: ["r", "g", "b", "a"],
}

## The default of each compared property, by class.
var _defaults: Dictionary[StringName, Dictionary] = {}
## The variables of each script that are compared, and those that can hold a node.
var _variables: Dictionary[Script, PackedStringArray] = {}
var _references: Dictionary[Script, PackedStringArray] = {}
## Matches strings and comments too, so that their text is not taken for code.
var _declarations := RegEx.create_from_string("\"[^\"\\n]*\"|'[^'\\n]*'|#.*|\\bvar\\s+([^\\s:=]+)|\\b(get)\\s*=")


static func is_known_addon(path: String) -> bool:
	return KNOWN_ADDONS.any(path.begins_with)


## Returns an array of the nodes that each of the script's variables refers to, by its name. A
## variable may hold one node, or an array or a dictionary of them, such as both controllers.
func read_references(node: Node) -> Dictionary:
	var nodes := {}
	variables_of(node.get_script())
	for property: String in _references.get(node.get_script(), []):
		var value: Variant = node.get(property)
		var elements := [value]
		if typeof(value) in COLLECTIONS and value.size() <= ELEMENTS_MAX:
			elements = value.values() if value is Dictionary else value
		nodes[property] = elements.filter(_is_node)
	return nodes


func _is_node(value: Variant) -> bool:
	return is_instance_valid(value) and value is Node


## Returns the script's variables, and the engine's properties that differ from their defaults. Of a
## partly covered value, it returns the other components, such as [code]position:y[/code].
func read(node: Node, covered: PackedStringArray) -> Dictionary:
	var values := {}
	var defaults: Dictionary = _defaults_of(node.get_class())
	for property: StringName in defaults.keys() + Array(variables_of(node.get_script())):
		var value: Variant = node.get(property)
		if not is_same(value, defaults.get(property, self)) and String(property) not in covered:
			values[String(property)] = _plain(value, ELEMENTS_MAX, 0)
	var parts := {}
	for path in covered:
		if ":" in path and path.get_slice(":", 0) not in covered:
			parts.get_or_add(path.get_slice(":", 0), []).append(path.get_slice(":", 1))
	for property: String in parts:
		_split(values, property, values.get(property, defaults.get(property)), parts[property])
	if node is GeometryInstance3D and "albedo_color" not in "".join(covered):
		var colors := _colors_of(node)
		if colors:
			values[ALBEDO] = colors[0] if colors.size() == 1 else colors
	return values


## A covered part that is no component, such as a color's hue, may set the whole value.
func _split(values: Dictionary, property: String, value: Variant, covered_parts: Array) -> void:
	values.erase(property)
	var components: Array = COMPONENTS.get(typeof(value), [])
	if covered_parts.all(func(part: String) -> bool: return part in components):
		for index in components.size():
			if components[index] not in covered_parts:
				values["%s:%s" % [property, components[index]]] = value[index]


func _colors_of(node: GeometryInstance3D) -> Array:
	var materials := [node.material_override]
	if node is MeshInstance3D and node.mesh != null:
		materials = range(mini(node.get_surface_override_material_count(), SURFACES_MAX)).map(node.get_active_material)
	elif node.is_class("CSGPrimitive3D") and node.material_override == null:
		materials = [node.get(&"material")]
	var colors := []
	for material: Material in materials:
		if material is BaseMaterial3D:
			colors.append(material.albedo_color)
	return colors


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


## Leaves out the variables of known addons, and those with a getter, which is code of the game.
func variables_of(script: Script) -> PackedStringArray:
	if script == null:
		return []
	if script not in _variables:
		var addon := script
		while addon != null and not is_known_addon(addon.resource_path):
			addon = addon.get_base_script()
		var members := script.get_script_method_list()
		if addon != null:
			members.append_array(addon.get_script_property_list())
		var names := members.map(func(member: Dictionary) -> String: return member.name) + _with_named_getters(script)
		var variables := PackedStringArray()
		var references := PackedStringArray()
		for property in script.get_script_property_list():
			var is_own: bool = property.name not in names and "@%s_getter" % property.name not in names
			if property.usage & PROPERTY_USAGE_SCRIPT_VARIABLE and is_own:
				if _is_plain(property.type):
					variables.append(property.name)
				if property.type in [TYPE_OBJECT, TYPE_NIL] + COLLECTIONS:
					references.append(property.name)
		_variables[script] = variables
		_references[script] = references
	return _variables[script]


## Only the source tells of [code]var health: get = get_health[/code].
func _with_named_getters(script: Script) -> Array:
	var names := _with_named_getters(script.get_base_script()) if script.get_base_script() else []
	var variable := ""
	for found in _declarations.search_all(script.source_code):
		if found.get_string(1):
			variable = found.get_string(1)
		elif found.get_string(2):
			names.append(variable)
	return names


func _is_plain(type: int) -> bool:
	return type not in [TYPE_OBJECT, TYPE_RID, TYPE_CALLABLE, TYPE_SIGNAL]


## Copies or summarizes a value. Objects have other ids in each game, and become null. Elements get
## equal shares of the budget, because the order of a dictionary may differ between games.
func _plain(value: Variant, budget: float, depth: int) -> Variant:
	var type := typeof(value)
	if type == TYPE_STRING and value.length() > TEXT_MAX:
		return "%s… (hash %x)" % [value.left(TEXT_MAX), value.hash()]
	if type == TYPE_FLOAT and is_nan(value):
		return "nan"  # Otherwise its array would differ from itself.
	if type < TYPE_DICTIONARY:
		return value if _is_plain(type) else null
	if value.size() > budget or depth == DEPTH_MAX:
		return "%d entries (hash %x)" % [value.size(), _hash(value, budget * HASHED_PER_COPIED, depth)]
	var share := budget / maxi(value.size(), 1)
	if type != TYPE_DICTIONARY:
		return range(value.size()).map(func(index: int) -> Variant: return _plain(value[index], share, depth + 1))
	var entries := {}
	for key: Variant in value:
		entries[_plain(key, share, DEPTH_MAX)] = _plain(value[key], share, depth + 1)
	return entries


## Covers the start of an array. A dictionary has no start, so only the size of a larger one counts.
func _hash(value: Variant, budget: float, depth: int) -> int:
	var type := typeof(value)
	if type < TYPE_DICTIONARY:
		return hash(_plain(value, budget, depth))
	var sum: int = value.size()
	var count := mini(value.size(), int(budget))
	if depth > DEPTH_MAX or (type == TYPE_DICTIONARY and count < value.size()):
		return sum
	for key: Variant in value if type == TYPE_DICTIONARY else count:
		sum += hash([_hash(key, budget / count, maxi(depth + 1, DEPTH_MAX)), _hash(value[key], budget / count, depth + 1)])
	return sum & 0xffffffff
