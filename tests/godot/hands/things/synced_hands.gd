class_name SyncedHands
extends Node3D
## Two hands that play traces for their owner, replicated by SyncedNode.

const HANDS: PackedStringArray = ["Left", "Right"]

## The folder of the traces. Set it before the scene is opened.
static var folder := ""


func _enter_tree() -> void:
	for hand in HANDS:
		synced(hand).trace_file = folder.path_join(hand.to_lower() + ".trace")


## Gives this player a camera at eye level, this many meters in front of the hands' owner.
func stand(ahead: float) -> void:
	var camera := Camera3D.new()
	camera.position = Vector3(0.0, 1.7, -ahead)
	add_child(camera)
	camera.make_current()


func root_of(hand: String) -> Node3D:
	return find_child(hand)


func synced(hand: String) -> SyncedNode:
	return root_of(hand).get_node("SyncedNode")


func take() -> void:
	for hand in HANDS:
		synced(hand).request_ownership()


## Whether this player owns both hands and they move. Reading a trace takes a while.
func are_taken() -> bool:
	var now := SyncedSession.get_session_time_usec()
	return Array(HANDS).all(func(hand: String) -> bool:
		return synced(hand).is_owner() and synced(hand).get_trajectory(0, now).size() > 0)


## The shown time of a hand, in microseconds of session time.
func shown_usec(hand: String) -> int:
	return synced(hand).get_shown_time_usec()


## The samples of a hand in the last `usec` microseconds: times, and positions as arrays of numbers.
func sampled(hand: String, usec: int) -> Array:
	var now := SyncedSession.get_session_time_usec()
	var trajectory := synced(hand).get_trajectory(now - usec, now)
	var points := Array(trajectory.positions).map(func(at: Vector3) -> Array: return [at.x, at.y, at.z])
	return [Array(trajectory.times_usec), points]


## The velocity of a hand at a time, as numbers.
func velocity_at(hand: String, usec: int) -> Array:
	var velocity: Vector3 = synced(hand).sample_at(usec).linear_velocity
	return [velocity.x, velocity.y, velocity.z]


## The samples of a hand between two times: their times, and the hand's speeds.
func speeds(hand: String, from_usec: int, to_usec: int) -> Array:
	var trajectory := synced(hand).get_trajectory(from_usec, to_usec)
	var lengths := Array(trajectory.linear_velocities).map(func(velocity: Vector3) -> float: return velocity.length())
	return [Array(trajectory.times_usec), lengths]
