extends Node3D
## A wave of enemies, which is won when none is left.

var is_running := false
## The number of frames in which this game's logic has found the wave won.
var victories := 0


func _process(_delta: float) -> void:
	if is_running and enemies().is_empty() and ($SyncedNode.is_authority() or SyncedSession.is_host()):
		victories += 1


func start() -> void:
	$SyncedSpawner.spawn("res://thing.tscn", {position = Vector3(-3, 0.05, 0)}, false)
	is_running = true


func enemies() -> Array[Node]:
	return find_children("*", "RigidBody3D", true, false)
