extends RigidBody3D

var cuts := 0


@rpc("any_peer", "call_local")
func cut() -> void:
	if $SyncedNode.is_authority():
		cuts += 1
