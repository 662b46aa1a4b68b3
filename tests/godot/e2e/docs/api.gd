extends RefCounted
## Lists the addon's public classes, members and project settings, one per line.

const CSharp := preload("csharp.gd")


static func listing() -> String:
	var lines := []
	for name in ClassDB.get_class_list():
		if CSharp.is_wrapped(name):
			lines += _extension_class(name)
	for name: String in CSharp.SCRIPTS:
		lines += _script_class(name, load(CSharp.ADDON + CSharp.SCRIPTS[name]))
	# Only the editor registers this setting.
	lines.append("setting %s: PackedStringArray" % load(CSharp.ADDON + "editor/plugin.gd").LEVELS)
	for setting in ProjectSettings.get_property_list():
		if setting.name.begins_with("synced_node/"):
			lines.append("setting %s: %s" % [setting.name, _type(setting)])
	lines.sort()
	return "\n".join(lines) + "\n"


static func _extension_class(name: String) -> Array:
	var properties := ClassDB.class_get_property_list(name, true).filter(func(property: Dictionary) -> bool:
		return property.usage & (PROPERTY_USAGE_GROUP | PROPERTY_USAGE_SUBGROUP) == 0)
	var accessors := []
	for property: Dictionary in properties:
		accessors += [ClassDB.class_get_property_getter(name, property.name), ClassDB.class_get_property_setter(name, property.name)]
	var methods := ClassDB.class_get_method_list(name, true).filter(func(method: Dictionary) -> bool:
		return method.name not in accessors)
	var lines := _members(name, ClassDB.get_parent_class(name), properties, methods, ClassDB.class_get_signal_list(name, true))
	for constant in ClassDB.class_get_integer_constant_list(name, true):
		lines.append("%s const %s = %d" % [name, constant, ClassDB.class_get_integer_constant(name, constant)])
	return lines


static func _script_class(name: String, script: GDScript) -> Array:
	var properties := script.get_script_property_list().filter(func(property: Dictionary) -> bool:
		return property.usage & PROPERTY_USAGE_SCRIPT_VARIABLE)
	return _members(name, script.get_instance_base_type(), properties, script.get_script_method_list(), script.get_script_signal_list())


static func _members(name: String, base: String, properties: Array, methods: Array, signals: Array) -> Array:
	var lines := ["%s extends %s" % [name, base]]
	for property: Dictionary in properties.filter(CSharp.is_public):
		lines.append("%s var %s: %s" % [name, property.name, _type(property)])
	for method: Dictionary in methods.filter(CSharp.is_public):
		var is_void: bool = method.return.type == TYPE_NIL and method.return.usage & PROPERTY_USAGE_NIL_IS_VARIANT == 0
		lines.append("%s func %s -> %s" % [name, _signature(method), "void" if is_void else _type(method.return)])
	for event: Dictionary in signals.filter(CSharp.is_public):
		lines.append("%s signal %s" % [name, _signature(event)])
	return lines


static func _signature(method: Dictionary) -> String:
	var required: int = method.args.size() - method.default_args.size()
	var parameters := PackedStringArray()
	for index: int in method.args.size():
		var default := "" if index < required else " = " + var_to_str(method.default_args[index - required])
		parameters.append("%s: %s%s" % [method.args[index].name, _type(method.args[index]), default])
	return "%s(%s)" % [method.name, ", ".join(parameters)]


static func _type(value: Dictionary) -> String:
	if not value.class_name.is_empty():
		return value.class_name
	return "Variant" if value.type == TYPE_NIL else type_string(value.type)
