class_name Hand
extends Node3D
## A hand that can hold and throw one object. Other nodes move the hand.

const GRAB_METERS := 0.16

@export var is_left := false

@onready var synced: SyncedNode = $SyncedNode
@onready var _fingers: Node3D = $Shape/Fingers

var _held: Throwable


func is_holding() -> bool:
	return held() != null


func held() -> Throwable:
	return _held if is_instance_valid(_held) and _held.grab.get_holder() == synced else null


func grab(thing: Throwable) -> bool:
	return not is_holding() and thing.grab.can_grab() and thing.grab.grab(synced)


## Called for every grab, including the one that the addon makes after a change of rooms.
func on_grabbed(thing: Throwable) -> void:
	_held = thing


## Returns the nearest free object within reach, or null.
func nearest() -> Throwable:
	var found: Throwable
	var found_meters := GRAB_METERS
	for thing: Throwable in get_tree().get_nodes_in_group(Throwable.ALL):
		var meters := thing.global_position.distance_to(global_position)
		if meters < found_meters and thing.grab.can_grab():
			found = thing
			found_meters = meters
	return found


## Releases the held object with the hand's velocity.
func release() -> void:
	if is_holding():
		_held.grab.release()


## Releases the held object with [param velocity], in meters per second.
func throw(velocity: Vector3) -> void:
	if is_holding():
		var thrown := _held
		thrown.grab.release()
		thrown.linear_velocity = velocity


func _process(delta: float) -> void:
	var is_closed: bool = is_holding() or synced.get_controls().get("grip", 0.0) > 0.5
	_fingers.rotation.x = lerp_angle(_fingers.rotation.x, -1.2 if is_closed else -0.25, minf(delta * 18.0, 1.0))
