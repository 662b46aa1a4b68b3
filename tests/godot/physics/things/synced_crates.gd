class_name SyncedCrates
extends Crates
## Replicated by SyncedNode, with the transform as a live property.


func sharer() -> Node:
	var node := SyncedNode.new()
	node.name = "SyncedNode"
	node.live_properties = ["transform"]
	return node


func take_hand(player: int) -> void:
	_synced(hands[player]).request_ownership()


func throw(body: RigidBody3D, from: Vector3, velocity: Vector3) -> void:
	_synced(body).request_ownership()
	body.position = from
	body.linear_velocity = velocity
	_synced(body).release_ownership()


func sharing_usec() -> float:
	return Performance.get_custom_monitor(&"synced_node/frame_time") * 1e6


func _synced(body: Node3D) -> SyncedNode:
	return body.get_node("SyncedNode")
