@tool
extends RefCounted
## Validates synced properties in the editor.

## The [Variant] types that can be replicated.
const SYNCABLE_TYPES: PackedInt32Array = [
	TYPE_BOOL, TYPE_INT, TYPE_FLOAT, TYPE_STRING, TYPE_STRING_NAME, TYPE_NODE_PATH,
	TYPE_VECTOR2, TYPE_VECTOR2I, TYPE_VECTOR3, TYPE_VECTOR3I, TYPE_VECTOR4, TYPE_QUATERNION,
	TYPE_BASIS, TYPE_TRANSFORM2D, TYPE_TRANSFORM3D, TYPE_COLOR, TYPE_ARRAY, TYPE_DICTIONARY,
	TYPE_PACKED_BYTE_ARRAY, TYPE_PACKED_INT32_ARRAY, TYPE_PACKED_INT64_ARRAY,
	TYPE_PACKED_FLOAT32_ARRAY, TYPE_PACKED_FLOAT64_ARRAY, TYPE_PACKED_STRING_ARRAY,
	TYPE_PACKED_VECTOR2_ARRAY, TYPE_PACKED_VECTOR3_ARRAY, TYPE_PACKED_VECTOR4_ARRAY,
	TYPE_PACKED_COLOR_ARRAY,
]


## Returns the node that the properties belong to, or null if [member SyncedNode.root_path] is
## invalid.
static func root_of(synced: SyncedNode) -> Node:
	return synced.get_node_or_null(synced.root_path) if synced.is_inside_tree() else null


## Returns the path of a node's property in the format of [SyncedNode]: "property",
## ".:property:part" or "Child/Path:property".
static func path_to(root: Node, node: Node, property: String) -> String:
	return property if node == root and ":" not in property else "%s:%s" % [root.get_path_to(node), property]


## The variables of the node's script that can be synced but have no [code]@export[/code].
static func unexported_variables(node: Node) -> PackedStringArray:
	var names := PackedStringArray()
	var script := node.get_script() as Script
	for property: Dictionary in script.get_script_property_list() if script != null else []:
		var usage: int = property["usage"]
		var is_hidden := usage & PROPERTY_USAGE_SCRIPT_VARIABLE and not usage & PROPERTY_USAGE_EDITOR
		if is_hidden and _is_syncable(property):
			names.append(property["name"])
	return names


## Returns the node that [param path] refers to, or null if it does not exist.
static func node_of(root: Node, path: String) -> Node:
	var node_part := path.get_slice(":", 0) if ":" in path else ""
	return root if node_part.is_empty() else root.get_node_or_null(node_part)


static func property_of(path: String) -> String:
	return path.substr(path.find(":") + 1)


## Returns a sentence that describes the problem with [param path], or an empty string if it is
## valid.
static func problem(synced: SyncedNode, path: String) -> String:
	var root := root_of(synced)
	if root == null:
		return "Root Path does not point to a node."
	var node := node_of(root, path)
	var found := _find_property(root, path)
	if not found.is_empty():
		return "" if _is_syncable(found) else "A value of type %s cannot be replicated." % type_string(found["type"])
	for meant in _other_spellings(path):
		if not _find_property(root, meant).is_empty():
			return "This is not a valid property path. Write “%s”." % meant
	if node == null:
		return "The node does not exist."
	return "%s has no property “%s”." % [node.name, property_of(path).get_slice(":", 0)]


## Returns possible corrections for common mistakes: ".:rotation:y" for "rotation:y" and
## "rotation.y", and "Lid:rotation:y" for "Lid/rotation:y".
static func _other_spellings(path: String) -> PackedStringArray:
	var node := path.get_slice(":", 0) if ":" in path else ""
	var spellings := PackedStringArray()
	if node not in ["", "."]:
		spellings.append("%s:%s:%s" % [node.get_base_dir() if "/" in node else ".", node.get_file(), property_of(path)])
	if "." in property_of(path):
		spellings.append("%s:%s" % [node if node else ".", property_of(path).replace(".", ":")])
	return spellings


## TYPE_NIL means that the property accepts any type. The only objects that can be synced are nodes.
static func _is_syncable(property: Dictionary) -> bool:
	if property["type"] != TYPE_OBJECT:
		return property["type"] in SYNCABLE_TYPES or property["type"] == TYPE_NIL
	var type := (property["class_name"] as String).get_slice(",", 0)
	return not ClassDB.class_exists(type) or ClassDB.is_parent_class(type, "Node")


## Returns the property info for [param path], or an empty dictionary if the property does not
## exist. The type of a subproperty such as "rotation:y" is not checked.
static func _find_property(root: Node, path: String) -> Dictionary:
	var node := node_of(root, path)
	if node == null:
		return {}
	var candidates := node.get_property_list()
	# In the editor, a node has only the exported variables of its script, unless it is a tool
	# script.
	var script := node.get_script() as Script
	var is_placeholder := script != null and not script.is_tool()
	if is_placeholder:
		candidates.append_array(script.get_script_property_list())
	var names := property_of(path).split(":")
	for candidate in candidates:
		if candidate["name"] == names[0] and not candidate["usage"] & PROPERTY_USAGE_CATEGORY:
			return candidate if names.size() == 1 else {"type": TYPE_NIL}
	if is_placeholder and script.get_script_method_list().any(func(method: Dictionary) -> bool: return method["name"] == "_get"):
		return {"type": TYPE_NIL}
	return {}
