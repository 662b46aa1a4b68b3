class_name SyncedCrates
extends Crates
## Replicated by SyncedNode, with the transform as a live property.

## This player's hand, which is shown in the present.
var _hand: SyncedNode


func sharer() -> Node:
	var node := SyncedNode.new()
	node.name = "SyncedNode"
	node.live_properties = ["transform"]
	return node


func take_hand(player: int) -> void:
	_hand = _synced(hands[player])
	_hand.request_ownership()


func throw(body: RigidBody3D, from: Vector3, velocity: Vector3) -> void:
	_synced(body).request_ownership()
	body.position = from
	body.linear_velocity = velocity
	_synced(body).release_ownership()


func delay_usec(crate: RigidBody3D) -> float:
	return _hand.get_shown_time_usec() - _synced(crate).get_shown_time_usec()


func sharing_usec() -> float:
	return Performance.get_custom_monitor(&"synced_node/frame_time") * 1e6


func _synced(body: Node3D) -> SyncedNode:
	return body.get_node("SyncedNode")
