extends RefCounted
## Follows the recipes as a reader does: adds the listed nodes, attaches the scripts and saves the
## scenes. An unknown type or setting is an error.

const DOCS := "res://addons/synced_node/docs/"
const PROPS := "res://addons/synced_node/tutorial/"
const LINES_MAX := 48
const LANES := {Live = "live_properties", Confirmed = "confirmed_properties"}

var _main: Node = load("res://tutorial.tscn").instantiate()
## The other scenes, by the name of their root.
var _scenes: Dictionary[String, Node] = {}


## Writes res://main.tscn, with all recipes in the order of the index.
func build() -> void:
	for link in _find(r"\]\((recipes/\w+\.md)\)", FileAccess.get_file_as_string(DOCS + "making_a_game.md")):
		var page := FileAccess.get_file_as_string(DOCS + link.strings[1])
		assert(page.count("\n") <= LINES_MAX, link.strings[1] + " is longer than a screen")
		for block in _find(r"(?s)(\.tscn`:\n)?```(text|gdscript)\n(.*?)```", page):
			if block.strings[2] == "text":
				_add_nodes(block.strings[3], not block.strings[1].is_empty())
			else:
				_attach(block.strings[3])
			_scenes.values().map(_save)
	_save(_main)
	for root: Node in _scenes.values() + [_main]:
		root.free()


func _add_nodes(list: String, is_own_scene: bool) -> void:
	var parents: Array[Node] = [null if is_own_scene else _main]
	for line in list.split("\n", false):
		var parts := _find(r"^( *)(\w+)(?: \((.+?)\))? *(.*)$", line)[0].strings
		parents.resize((parts[1].length() >> 1) + 1)
		var node: Node = parents[-1].get_node_or_null(parts[2]) if parents[-1] else _scenes.get(parts[2])
		if node == null:
			node = _create(parts[3] if parts[3] else parts[2])
			node.name = parts[2]
			if parents[-1]:
				parents[-1].add_child(node)
				node.owner = parents[1] if is_own_scene else _main
			else:
				_scenes[parts[2]] = node
		for setting in parts[4].split("; ", false):
			_apply(node, setting.get_slice(": ", 0), setting.get_slice(": ", 1))
		parents.append(node)


func _create(type: String) -> Node:
	if not type.ends_with(".tscn"):
		return ClassDB.instantiate(type)
	return load(type if type.is_absolute_path() else PROPS + type).instantiate(PackedScene.GEN_EDIT_STATE_INSTANCE)


func _apply(node: Node, label: String, text: String) -> void:
	if label == "Groups":
		node.add_to_group(text, true)
		return
	for property in node.get_property_list():
		if property.name.replace("/", "_") == LANES.get(label, label.to_snake_case()):
			node.set(property.name, _parse(property, text))
			return
	push_error("%s has no setting %s" % [node.name, label])


func _parse(property: Dictionary, text: String) -> Variant:
	if property.hint == PROPERTY_HINT_ENUM:
		var options := Array(property.hint_string.split(","))
		var index := options.find_custom(func(option: String) -> bool: return option.get_slice(":", 0) == text)
		assert(index >= 0, "%s is not one of %s" % [text, options])
		return index
	if property.hint == PROPERTY_HINT_LAYERS_3D_PHYSICS:
		return Array(text.split(", ")).reduce(func(mask: int, layer: String) -> int: return mask | 1 << int(layer) - 1, 0)
	if property.name == "rotation":
		return str_to_var("Vector3(%s)" % text) * PI / 180.0
	match property.type:
		TYPE_BOOL: return {on = true, off = false}[text]
		TYPE_VECTOR2, TYPE_VECTOR3: return str_to_var("%s(%s)" % [type_string(property.type), text])
		TYPE_PACKED_STRING_ARRAY: return text.split(", ")
		TYPE_OBJECT: return load(text)
	return type_convert(text, property.type)


func _attach(code: String) -> void:
	var name := code.get_slice("\n", 0).get_slice("# ", 1)
	var path := "res://%s.gd" % name.to_snake_case()
	var file := FileAccess.open(path, FileAccess.WRITE)
	file.store_string(code)
	file.close()
	(_scenes[name] if name in _scenes else _main.get_node(name)).set_script(load(path))


func _save(root: Node) -> void:
	var packed := PackedScene.new()
	packed.pack(root)
	ResourceSaver.save(packed, "res://%s.tscn" % root.name.to_snake_case())


func _find(pattern: String, text: String) -> Array[RegExMatch]:
	return RegEx.create_from_string(pattern).search_all(text)
