extends RefCounted
## Knows which properties of the game's nodes are replicated, or follow from replicated ones.

const POSE: Array[String] = ["position", "rotation", "scale", "skew"]
## The compared properties that another property sets. The same goes for its global form.
const PARTS := {
	"transform": POSE, "basis": ["rotation", "scale"], "quaternion": ["rotation"],
	"rotation_degrees": ["rotation"], "frame_coords": ["frame"], "volume_linear": ["volume_db"],
	"progress": ["position", "rotation"], "progress_ratio": ["position", "rotation", "progress"],
}
## Other spellings of a compared property, which have the same components.
const ALIASES := {"transform:origin": "position", "transform:basis": "basis", "rotation_degrees": "rotation"}
## What the addon sets on the copies of a shared body.
const BODY_STATE: Array[String] = ["position", "rotation", "freeze", "freeze_mode"]

## All by instance id.
var _properties: Dictionary[int, PackedStringArray] = {}
var _synced := {}
var _personal := {}


## Records what a node replicates, if anything.
func add(node: Node) -> void:
	if node is SyncedNode and node.get_root() != null and node.get_synced_id() != 0:
		_add_synced(node, node.get_root())
	elif node is SyncedPlayerData:
		cover(node.get_parent(), node.properties)
		_personal[node.get_parent().get_instance_id()] = true
	elif node is MultiplayerSynchronizer and node.replication_config != null:
		for path: NodePath in node.replication_config.get_properties():
			_add_path(_find(node, node.root_path), path)
	elif node is RemoteTransform3D or node is RemoteTransform2D:
		cover(_find(node, node.remote_path), POSE)
	elif node is BoneAttachment3D or node is VehicleWheel3D or node is PathFollow3D or node is PathFollow2D:
		cover(node, POSE)


## Excludes properties, or parts such as [code]position:x[/code], from the comparison.
func cover(node: Node, properties: PackedStringArray) -> void:
	if node != null:
		_properties[node.get_instance_id()] = properties_of(node) + properties


func properties_of(node: Node) -> PackedStringArray:
	return _properties.get(node.get_instance_id(), PackedStringArray())


func has_player_data(node: Node) -> bool:
	return node.get_instance_id() in _personal


## Returns the [SyncedNode] of a root, or null.
func synced_of(root: Node) -> SyncedNode:
	var synced: Variant = _synced.get(root.get_instance_id())
	return synced if is_instance_valid(synced) and synced.is_inside_tree() else null


func _add_synced(synced: SyncedNode, root: Node) -> void:
	_synced.get_or_add(root.get_instance_id(), synced)
	for path in synced.confirmed_properties + synced.live_properties:
		_add_path(root, path if ":" in path else ".:" + path)
	if (root is RigidBody3D or root is RigidBody2D) and "position" in properties_of(root):
		cover(root, BODY_STATE)
	if synced.get_holder() != null:
		cover(root, POSE + BODY_STATE + ["collision_layer", "collision_mask"])


func _add_path(root: Node, path: String) -> void:
	var property := path.substr(path.find(":") + 1)
	for alias: String in ALIASES:
		if (property + ":").begins_with(alias + ":"):
			property = ALIASES[alias] + property.trim_prefix(alias)
	var local := property.get_slice(":", 0).trim_prefix("global_")
	# One global component may set all local ones.
	var parts: Array = PARTS.get(local, [local] if local in POSE and property.begins_with("global_") else [])
	cover(root if path.begins_with(":") else _find(root, path.get_slice(":", 0)), [property] + parts)


func _find(from: Node, path: NodePath) -> Node:
	return from.get_node_or_null(path) if from != null else null
