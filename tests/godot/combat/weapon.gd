extends RigidBody3D


func fire() -> void:
	$SyncedNode.shoot($Muzzle)
