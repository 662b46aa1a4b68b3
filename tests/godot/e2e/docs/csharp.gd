extends RefCounted
## Generates the addon's C# classes from the extension's entries in ClassDB, and from its scripts.

const ADDON := "res://addons/synced_node/"
const HEAD := """// SyncedNode's C# classes. See docs/csharp.md for usage, and the editor's help (F1) for each member.
// Generated from the addon by a test. Do not edit.
#nullable disable
using Godot;
using Godot.Collections;
using Array = Godot.Collections.Array;
"""
## Classes that games do not use directly.
const INTERNAL: Array[String] = ["SyncedAvatarMonitor", "SyncedDebugSource", "SyncedDriver", "SyncedHandPointer", "SyncedListener2D", "SyncedListener3D", "SyncedLockstepCoordinator", "SyncedLockstepGame", "SyncedOpenXrExtension", "SyncedPeerHost", "SyncedPoser", "SyncedRigFollower", "SyncedSnapZone"]
## The C# name of each script that games use.
const SCRIPTS := {
	"SyncedAvatarHumanoid": "avatar/humanoid/humanoid.gd", "SyncedAvatarHitShape": "avatar/hit_shape.gd",
	"SyncedAvatar": "avatar/synced_avatar.gd", "SyncedAvatarBody": "avatar/body.gd", "SyncedLobby": "lobby/lobby.gd",
	"SyncedLobby3D": "lobby/lobby_3d.gd", "SyncedPortMapping": "port_mapping/port_mapping.gd",
}
## The other scripts and folders. A C# class cannot extend the base class of tests.
const INTERNAL_SCRIPTS: Array[String] = [
	"avatar/handhold.gd", "avatar/humanoid", "avatar/rig.gd", "debugger", "editor", "headset_check", "tutorial",
	"library_check.gd", "lobby/keyboard.gd", "lobby/lan_match.gd", "lobby/microphone_button.gd", "lobby/player_list.gd",
	"lobby/player_row.gd", "lobby/reason_form.gd", "port_mapping/lease.gd", "safety", "testing", "xr_tools",
]
## The scripts that need no scene and no factory method.
const CONSTRUCTED: Array[String] = ["SyncedAvatar", "SyncedAvatarHumanoid"]
## The members whose type is a script without a class name, which Godot reports as its base class.
const SCRIPT_TYPES := {"get_avatar": "SyncedAvatarBody", "get_avatars": "SyncedAvatarBody", "get_nearest_avatar": "SyncedAvatarBody", "humanoid": "SyncedAvatarHumanoid", "lobby": "SyncedLobby"}
## The types whose C# name differs from Godot's.
const TYPES := {
	TYPE_NIL: "Variant", TYPE_BOOL: "bool", TYPE_INT: "long", TYPE_FLOAT: "double", TYPE_STRING: "string",
	TYPE_PACKED_STRING_ARRAY: "string[]", TYPE_PACKED_INT64_ARRAY: "long[]", TYPE_PACKED_VECTOR3_ARRAY: "Vector3[]",
	TYPE_PACKED_VECTOR4_ARRAY: "Vector4[]", TYPE_PACKED_BYTE_ARRAY: "byte[]", TYPE_PACKED_INT32_ARRAY: "int[]",
	TYPE_PACKED_FLOAT32_ARRAY: "float[]", TYPE_PACKED_FLOAT64_ARRAY: "double[]", TYPE_PACKED_VECTOR2_ARRAY: "Vector2[]",
	TYPE_PACKED_COLOR_ARRAY: "Color[]", TYPE_VECTOR2I: "Vector2I", TYPE_VECTOR3I: "Vector3I", TYPE_VECTOR4I: "Vector4I",
	TYPE_RECT2I: "Rect2I", TYPE_AABB: "Aabb", TYPE_RID: "Rid",
}


static func classes() -> String:
	var names := Array(ClassDB.get_class_list()).filter(is_wrapped) + SCRIPTS.keys()
	names.sort()
	return HEAD + "".join(names.map(func(name: String) -> String:
		return _script_class(name) if name in SCRIPTS else _extension_class(name)))


## Returns the addon's scripts that are in neither [constant SCRIPTS] nor [constant INTERNAL_SCRIPTS].
static func unlisted_scripts(folder := "") -> Array:
	var found := []
	for entry in DirAccess.get_directories_at(ADDON + folder) + DirAccess.get_files_at(ADDON + folder):
		var path := folder + entry
		if path in INTERNAL_SCRIPTS or path in SCRIPTS.values():
			continue
		if DirAccess.dir_exists_absolute(ADDON + path):
			found += unlisted_scripts(path + "/")
		elif path.ends_with(".gd"):
			found.append(path)
	return found


static func is_wrapped(name: String) -> bool:
	return name.begins_with("Synced") and "." not in name and name not in INTERNAL


static func is_public(member: Dictionary) -> bool:
	return not member.name.begins_with("_") and not member.name.begins_with("@")


static func _extension_class(name: String) -> String:
	var base := _native_class(name)
	var accessors := []
	var members := []
	for property in ClassDB.class_get_property_list(name, true):
		var getter := ClassDB.class_get_property_getter(name, property.name)
		var setter := ClassDB.class_get_property_setter(name, property.name)
		accessors += [getter, setter]
		if property.usage & (PROPERTY_USAGE_GROUP | PROPERTY_USAGE_SUBGROUP) == 0:
			members.append(_property(property, not setter.is_empty()))
	members += _methods(ClassDB.class_get_method_list(name, true).filter(func(method: Dictionary) -> bool:
		return method.name not in accessors))
	members += ClassDB.class_get_signal_list(name, true).map(_event)
	if Engine.has_singleton(name):
		members.push_front("GodotObject Native { get; } = Engine.GetSingleton(\"%s\");" % name)
		return _class("static class " + name, _constants(name) + members.map(func(member: String) -> String: return "static " + member))
	if ClassDB.can_instantiate(name):
		members.push_front("%s() : this(ClassDB.Instantiate(\"%s\").As<%s>()) { }" % [name, name, base])
	return _class("record %s(%s Native)" % [name, base], _constants(name) + members)


static func _script_class(name: String) -> String:
	var script := _script(name)
	var loaded := "GD.Load<GDScript>(\"%s\")" % script.resource_path
	var head := "record %s(%s Native)" % [name, _native_class(name)]
	if is_wrapped(script.get_instance_base_type()):
		head += " : %s(Native)" % script.get_instance_base_type()
	var members := []
	if name in CONSTRUCTED:
		members.append("%s() : this(%s.New().As<%s>()) { }" % [name, loaded, _native_class(name)])
	var constants := script.get_script_constant_map()
	for constant: String in constants:
		if _is_public_enum(script, constant):
			members.append(_enum(name, constant, constants[constant]))
		elif not constant.begins_with("_") and constants[constant] is not Script:
			var type := _type(_value(typeof(constants[constant])))
			members.append("static %s %s => %s.GetScriptConstantMap()[\"%s\"].As<%s>();" % [
				type, constant.to_pascal_case(), loaded, constant, type])
	for property in script.get_script_property_list().filter(is_public):
		if property.usage & PROPERTY_USAGE_SCRIPT_VARIABLE:
			members.append(_property(property, true))
	members += _methods(script.get_script_method_list(), loaded)
	return _class(head, members + script.get_script_signal_list().filter(is_public).map(_event))


static func _script(name: String) -> GDScript:
	return load(ADDON + SCRIPTS[name])


## Only the source tells an enum from a constant dictionary.
static func _is_public_enum(script: GDScript, name: String) -> bool:
	return not name.begins_with("_") and RegEx.create_from_string("(?m)^enum +%s\\b" % name).search(script.source_code) != null


static func _class(head: String, members: Array) -> String:
	return "\npublic %s\n{\n    public %s\n}\n" % [head, "\n    public ".join(members)]


static func _constants(name: String) -> Array:
	var members := []
	for enum_name in ClassDB.class_get_enum_list(name, true):
		var values := {}
		for constant in ClassDB.class_get_enum_constants(name, enum_name, true):
			values[constant] = ClassDB.class_get_integer_constant(name, constant)
		members.append(_enum(name, enum_name, values))
	for constant in ClassDB.class_get_integer_constant_list(name, true):
		if ClassDB.class_get_integer_constant_enum(name, constant, true).is_empty():
			members.append("const long %s = %d;" % [constant.to_pascal_case(), ClassDB.class_get_integer_constant(name, constant)])
	return members


static func _enum(owner: String, name: String, values: Dictionary) -> String:
	var prefix := name.to_snake_case().to_upper() + "_"
	var members := values.keys().map(func(constant: String) -> String:
		return "%s = %d" % [constant.trim_prefix(prefix).to_pascal_case(), values[constant]])
	return "enum %s : long { %s }" % [_enum_name(owner, name), ", ".join(members)]


## As in Godot's own bindings, an enum that is named like a property gets a suffix.
static func _enum_name(owner: String, name: String) -> String:
	var properties := _script(owner).get_script_property_list() if owner in SCRIPTS else ClassDB.class_get_property_list(owner)
	var is_taken := properties.any(func(property: Dictionary) -> bool: return property.name == name.to_snake_case())
	return name + "Enum" if is_taken else name


static func _property(property: Dictionary, has_setter: bool) -> String:
	var value := _with_script_type(property, property.name)
	var setter := " set => Native.Set(\"%s\", %s);" % [property.name, _to_variant(value, "value")] if has_setter else ""
	return "%s %s { get => %s;%s }" % [
		_wrapper_type(value), property.name.to_pascal_case(), _from_variant(value, "Native.Get(\"%s\")" % property.name), setter]


## [param script] is the C# expression on which static methods are called.
static func _methods(methods: Array, script := "") -> Array:
	methods = methods.filter(is_public)
	# The extension registers methods in a different order in each build.
	methods.sort_custom(func(one: Dictionary, other: Dictionary) -> bool: return str(one.name) < str(other.name))
	return methods.map(func(method: Dictionary) -> String:
		return "static " + _method(method, script) if method.flags & METHOD_FLAG_STATIC else _method(method, "Native"))


static func _method(method: Dictionary, receiver: String) -> String:
	var required: int = method.args.size() - method.default_args.size()
	var parameters := PackedStringArray()
	var arguments := PackedStringArray(["\"%s\"" % method.name])
	for index: int in method.args.size():
		var argument: Dictionary = method.args[index]
		var name: String = argument.name.to_camel_case()
		if name == "event":
			name = "@event"
		var default := ""
		if index >= required and argument.type in [TYPE_ARRAY, TYPE_DICTIONARY]:
			default = " = null"
			arguments.append(name + " ?? new()")
		else:
			if index >= required:
				var cast := "(%s)" % _type(argument) if _is_enum(argument) else ""
				default = " = " + cast + var_to_str(method.default_args[index - required])
				if argument.type == TYPE_FLOAT and is_inf(method.default_args[index - required]):
					default = " = double.%sInfinity" % ("Positive" if method.default_args[index - required] > 0 else "Negative")
			arguments.append(_to_variant(argument, name))
		parameters.append("%s %s%s" % [_wrapper_type(argument), name, default])
	var call := "%s.Call(%s)" % [receiver, ", ".join(arguments)]
	var result := _with_script_type(method.return, method.name)
	var is_void: bool = result.type == TYPE_NIL and result.usage & PROPERTY_USAGE_NIL_IS_VARIANT == 0
	return "%s %s(%s) => %s;" % ["void" if is_void else _wrapper_type(result), method.name.to_pascal_case(),
			", ".join(parameters), call if is_void else _from_variant(result, call)]


## The arguments are not wrapped, because a handler could then not be disconnected.
static func _event(event: Dictionary) -> String:
	var types := ", ".join(event.args.map(_type))
	return "event System.Action%s %s { add => Native.Connect(\"%s\", Callable.From(value)); remove => Native.Disconnect(\"%s\", Callable.From(value)); }" % [
		"" if types.is_empty() else "<%s>" % types, event.name.to_pascal_case(), event.name, event.name]


static func _with_script_type(value: Dictionary, member: String) -> Dictionary:
	return value.merged({"class_name": SCRIPT_TYPES[member]}, true) if member in SCRIPT_TYPES else value


static func _is_enum(value: Dictionary) -> bool:
	return value.type == TYPE_INT and not value.class_name.is_empty()


static func _to_variant(value: Dictionary, expression: String) -> String:
	if _is_enum(value):
		return "(long)" + expression
	return expression + "?.Native" if is_wrapped(value.class_name) else expression


static func _from_variant(value: Dictionary, expression: String) -> String:
	if not is_wrapped(value.class_name):
		return "%s.As<%s>()" % [expression, _type(value)]
	if value.type == TYPE_ARRAY:
		return "System.Array.ConvertAll(%s.AsGodotObjectArray<%s>(), native => new %s(native))" % [expression, _type(value), value.class_name]
	return "%s.As<%s>() is { } native ? new(native) : null" % [expression, _type(value)]


static func _wrapper_type(value: Dictionary) -> String:
	if not is_wrapped(value.class_name):
		return _type(value)
	return value.class_name + ("[]" if value.type == TYPE_ARRAY else "")


## Returns the type as Godot's C# bindings expose it. They do not know the addon's classes.
static func _type(value: Dictionary) -> String:
	var name: String = value.class_name
	if "." in name:
		return _enum_type(name)
	if not name.is_empty() or value.type == TYPE_OBJECT:
		return _native_class(name)
	if value.type == TYPE_ARRAY and value.hint in [PROPERTY_HINT_ARRAY_TYPE, PROPERTY_HINT_TYPE_STRING]:
		return "Array<%s>" % _type(_element(value.hint_string))
	return TYPES.get(value.type, type_string(value.type))


## [param name] is "Owner.Enum", in which a script without a class name appears as its path. An enum
## that has no C# declaration is a plain integer.
static func _enum_type(name: String) -> String:
	var owner := name.get_basename()
	var own_name := name.get_extension()
	if owner.trim_prefix(ADDON) in SCRIPTS.values():
		owner = SCRIPTS.find_key(owner.trim_prefix(ADDON))
	if owner == "Variant":
		return name
	var is_declared := _is_public_enum(_script(owner), own_name) if owner in SCRIPTS \
			else ClassDB.class_exists(owner) and owner not in INTERNAL
	if not is_declared:
		return "long"
	return "%s.%s" % ["GodotObject" if owner == "Object" else owner, _enum_name(owner, own_name)]


## Returns the element of a typed array. Its hint is the name of a type, a class or an enum, or
## "type/hint:hint_string" with a number as the type if the array is exported.
static func _element(hint: String) -> Dictionary:
	var exported := RegEx.create_from_string("^(\\d+)(?:/\\d+)?:(.*)").search(hint)
	if exported:
		var type := exported.get_string(1).to_int()
		return _value(type, exported.get_string(2) if type == TYPE_OBJECT else "")
	for type in TYPE_MAX:
		if type_string(type) == hint:
			return _value(type)
	return _value(TYPE_OBJECT, hint)


static func _value(type: int, type_name := "") -> Dictionary:
	return {"type": type, "class_name": type_name, "hint": PROPERTY_HINT_NONE}


static func _native_class(name: String) -> String:
	if name in SCRIPTS:
		name = _script(name).get_instance_base_type()
	while is_wrapped(name):
		name = ClassDB.get_parent_class(name)
	return "GodotObject" if name in ["", "Object"] else name
