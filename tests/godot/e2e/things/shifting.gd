extends "res://things/jumps.gd"
## A world root that moves during play.

signal processed

## For each watched node, the farthest that it has been from its place or its course, in meters.
var strayed: Dictionary[String, float] = {}

var _places: Dictionary[Node3D, Vector3] = {}


func _enter_tree() -> void:
	SyncedSession.world_root = self


func _process(_delta: float) -> void:
	for node in _places:
		var offset := place_of(node) - _places[node]
		if node.is_in_group(&"flying"):
			offset.x = 0.0
		strayed[node.name] = maxf(strayed.get(node.name, 0.0), offset.length())
	processed.emit()


func place_of(node: Node3D) -> Vector3:
	return to_local(node.global_position)


## The nodes in [param flying] may move along the X axis.
func watch(resting: Array, flying: Array) -> void:
	for node: Node3D in resting + flying:
		_places[node] = place_of(node)
		node.tree_exiting.connect(func() -> void: _places.erase(node))
		node.get_node("SyncedNode").tracker_jumped.connect(func() -> void: push_error("%s has jumped" % node.name))
	for node: Node3D in flying:
		node.add_to_group(&"flying")


func shift_to(x: float, heading: float) -> void:
	await processed
	transform = Transform3D(Basis(Vector3.UP, heading), Vector3(x, x / 10.0, 0.0))


## Shifts far, slightly and back to the origin. Returns the ball's distance per second of physics.
func shift_about() -> float:
	await processed
	var from := place_of($Ball).x
	var first_tick := Engine.get_physics_frames()
	for pose: Vector2 in [Vector2(900, 2), Vector2(900.3, 2), Vector2(-70, -1), Vector2.ZERO]:
		await shift_to(pose.x, pose.y)
		for tick in 8:
			await get_tree().physics_frame
	await processed
	return (place_of($Ball).x - from) * Engine.physics_ticks_per_second / (Engine.get_physics_frames() - first_tick)
