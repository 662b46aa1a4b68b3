class_name SyncedBodies
extends PeersWorld
## Replicated by SyncedNode, with position and rotation as live properties.


func sharer(properties: PackedStringArray) -> Node:
	var node := SyncedNode.new()
	node.name = "SyncedNode"
	node.live_properties = properties
	return node


func synced() -> Array[SyncedNode]:
	var found: Array[SyncedNode] = []
	for body in bodies:
		found.append(body.get_node("SyncedNode"))
	return found


func take() -> void:
	for node in synced():
		node.request_ownership()


func are_taken() -> bool:
	return synced().all(func(node: SyncedNode) -> bool: return node.is_owner())
