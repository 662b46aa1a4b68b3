class_name TickRecorder
extends Node
## Records the crates' positions and speeds and this player's contacts in each physics tick, and the
## main-thread time of replication in each frame. Writes a file that tests/harness/src/physics/recording.rs
## reads.

## The maximum gap between two colliding bodies. A hand penetrates the bodies that it touches.
const GAP := 0.02
const TOUCHED_MAX := 8

var _crates: Crates
var _numbers: Dictionary[RID, int] = {}
## This player's hand and ball, and the queries for their contacts.
var _touching: Array[Node3D] = []
var _queries: Array[PhysicsShapeQueryParameters3D] = []
var _is_on := false

var _times := PackedFloat64Array()
var _positions := PackedVector3Array()
var _velocities := PackedVector3Array()
var _delays := PackedFloat32Array()
## For each touch: the tick, the crate, and whether it was by the hand (0) or by the ball (1).
var _touches := PackedInt32Array()
## For each frame: its time, and the time spent on replication, in microseconds.
var _frames := PackedFloat64Array()


static func begin(player: Node, crates: Crates, number: int) -> void:
	var recorder := TickRecorder.new()
	recorder.name = "TickRecorder"
	recorder.process_priority = 1000
	recorder.process_physics_priority = 1000
	recorder._crates = crates
	recorder._touching = [crates.hands[number], crates.balls[number]]
	for index in crates.crates.size():
		recorder._numbers[crates.crates[index].get_rid()] = index
	recorder._queries = [_query(crates.hands[number], 0.0), _query(crates.balls[number], GAP)]
	player.add_child(recorder)


func start() -> void:
	for part: Variant in [_times, _positions, _velocities, _delays, _touches, _frames]:
		part.clear()
	_is_on = true


func stop(path: String) -> void:
	_is_on = false
	var file := FileAccess.open(path, FileAccess.WRITE)
	for count: int in [_crates.crates.size(), _times.size(), _touches.size(), _frames.size()]:
		file.store_32(count)
	for part: Variant in [_times, _positions, _velocities, _delays, _touches, _frames]:
		file.store_buffer(part.to_byte_array())


func _physics_process(_delta: float) -> void:
	if not _is_on:
		return
	for crate in _crates.crates:
		_positions.append(crate.position)
		_velocities.append(crate.linear_velocity)
		_delays.append(_crates.delay_usec(crate))
	var space := _crates.get_world_3d().direct_space_state
	for index in _touching.size():
		_queries[index].transform = _touching[index].transform
		for found in space.intersect_shape(_queries[index], TOUCHED_MAX):
			if found["rid"] in _numbers:
				_touches.append_array([_times.size(), _numbers[found["rid"]], index])
	_times.append(_now_usec())


func _process(_delta: float) -> void:
	if _is_on:
		_frames.append(_now_usec())
		_frames.append(_crates.sharing_usec())


static func _query(body: Node3D, margin: float) -> PhysicsShapeQueryParameters3D:
	var shape: SphereShape3D = (body.get_node("Shape") as CollisionShape3D).shape.duplicate()
	shape.radius += margin
	var query := PhysicsShapeQueryParameters3D.new()
	query.shape = shape
	query.exclude = [body.get_rid()]
	return query


static func _now_usec() -> float:
	return Time.get_unix_time_from_system() * 1e6
