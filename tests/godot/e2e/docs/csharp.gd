extends RefCounted
## Generates the addon's C# classes from the extension's entries in ClassDB.

const HEAD := """// SyncedNode's C# classes. See docs/csharp.md for usage, and the editor's help (F1) for each member.
// Generated from the extension by a test. Do not edit.
#nullable disable
using Godot;
using Godot.Collections;
using Array = Godot.Collections.Array;
"""
## Classes that games do not use directly.
const INTERNAL: Array[String] = ["SyncedDebugSource", "SyncedDriver", "SyncedOpenXrExtension", "SyncedSnapZone"]
## The types whose C# name differs from Godot's.
const TYPES := {
	TYPE_NIL: "Variant", TYPE_BOOL: "bool", TYPE_INT: "long", TYPE_FLOAT: "double", TYPE_STRING: "string",
	TYPE_PACKED_STRING_ARRAY: "string[]", TYPE_PACKED_INT64_ARRAY: "long[]", TYPE_PACKED_VECTOR3_ARRAY: "Vector3[]",
	TYPE_PACKED_VECTOR4_ARRAY: "Vector4[]", TYPE_PACKED_BYTE_ARRAY: "byte[]",
}


static func classes() -> String:
	var names := Array(ClassDB.get_class_list()).filter(_is_wrapped)
	names.sort()
	return HEAD + "".join(names.map(_class))


static func _is_wrapped(name: String) -> bool:
	return name.begins_with("Synced") and "." not in name and name not in INTERNAL


static func _class(name: String) -> String:
	var base := ClassDB.get_parent_class(name)
	var head := "sealed record %s(%s Native)" % [name, base]
	var first := "%s() : this(ClassDB.Instantiate(\"%s\").As<%s>()) { }" % [name, name, base]
	var prefix := "\n    public "
	var members := _properties(name) + _methods(name) + ClassDB.class_get_signal_list(name, true).map(_event)
	var constructors := [first] if ClassDB.can_instantiate(name) else []
	if Engine.has_singleton(name):
		head = "static class " + name
		constructors = ["GodotObject Native { get; } = Engine.GetSingleton(\"%s\");" % name]
		prefix += "static "
	var constants := Array(ClassDB.class_get_integer_constant_list(name, true)).map(func(constant: String) -> String:
		return "\n    public const long %s = %d;" % [constant.to_pascal_case(), ClassDB.class_get_integer_constant(name, constant)])
	return "\npublic %s\n{%s%s%s\n}\n" % [head, "".join(constants), prefix, prefix.join(constructors + members)]


static func _properties(name: String) -> Array:
	var properties := ClassDB.class_get_property_list(name, true).filter(func(property: Dictionary) -> bool:
		return not ClassDB.class_get_property_getter(name, property.name).is_empty())
	return properties.map(func(property: Dictionary) -> String:
		var setter := " set => Native.Set(\"%s\", value);" % property.name
		if ClassDB.class_get_property_setter(name, property.name).is_empty():
			setter = ""
		return "%s %s { get => Native.Get(\"%s\").As<%s>();%s }" % [
			_type(property), property.name.to_pascal_case(), property.name, _type(property), setter])


static func _methods(name: String) -> Array:
	var accessors := []
	for property in ClassDB.class_get_property_list(name, true):
		accessors.append(ClassDB.class_get_property_getter(name, property.name))
		accessors.append(ClassDB.class_get_property_setter(name, property.name))
	var methods := ClassDB.class_get_method_list(name, true).filter(func(method: Dictionary) -> bool:
		return not method.name.begins_with("_") and method.name not in accessors)
	# The extension registers methods in a different order in each build.
	methods.sort_custom(func(one: Dictionary, other: Dictionary) -> bool: return one.name < other.name)
	return methods.map(_method)


static func _method(method: Dictionary) -> String:
	var required: int = method.args.size() - method.default_args.size()
	var parameters := PackedStringArray()
	var arguments := PackedStringArray(["\"%s\"" % method.name])
	for index: int in method.args.size():
		var argument: Dictionary = method.args[index]
		var name: String = argument.name.to_camel_case()
		var default := ""
		if _is_wrapped(argument.class_name):
			arguments.append(name + ".Native")
		elif index >= required and argument.type in [TYPE_ARRAY, TYPE_DICTIONARY]:
			default = " = null"
			arguments.append(name + " ?? new()")
		else:
			default = "" if index < required else " = " + var_to_str(method.default_args[index - required])
			arguments.append(name)
		parameters.append("%s %s%s" % [argument.class_name if _is_wrapped(argument.class_name) else _type(argument), name, default])
	var type := _type(method.return)
	var result := "Native.Call(%s)" % ", ".join(arguments)
	if _is_wrapped(method.return.class_name):
		result += ".As<%s>() is { } native ? new(native) : null" % type
		type = method.return.class_name
	elif method.return.type == TYPE_NIL:
		type = "void"
	else:
		result += ".As<%s>()" % type
	return "%s %s(%s) => %s;" % [type, method.name.to_pascal_case(), ", ".join(parameters), result]


static func _event(event: Dictionary) -> String:
	var types := ", ".join(event.args.map(_type))
	return "event System.Action%s %s { add => Native.Connect(\"%s\", Callable.From(value)); remove => Native.Disconnect(\"%s\", Callable.From(value)); }" % [
		"" if types.is_empty() else "<%s>" % types, event.name.to_pascal_case(), event.name, event.name]


## Returns the type as Godot's C# bindings expose it. They do not know the extension's classes.
static func _type(value: Dictionary) -> String:
	if value.class_name.begins_with("Synced") and value.usage & PROPERTY_USAGE_CLASS_IS_ENUM:
		return "long"
	if _is_wrapped(value.class_name):
		return ClassDB.get_parent_class(value.class_name)
	if not value.class_name.is_empty():
		return value.class_name
	if value.hint == PROPERTY_HINT_ARRAY_TYPE:
		return "Array<%s>" % value.hint_string
	return TYPES.get(value.type, type_string(value.type))
