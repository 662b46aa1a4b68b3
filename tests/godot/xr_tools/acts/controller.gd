class_name Controller
extends Node
## An emulated controller. It is registered with XRServer, so XR Tools treats it like a real one.

const RELEASED := 0.0
const PRESSED := 1.0

var _tracker := XRControllerTracker.new()
var _pose := Transform3D.IDENTITY


## Adds the controller `left_hand` or `right_hand`.
static func plug_in(room: Node, tracker_name: StringName, at: Vector3) -> Controller:
	var controller := Controller.new()
	controller._tracker.type = XRServer.TRACKER_CONTROLLER
	controller._tracker.name = tracker_name
	controller._tracker.hand = (
			XRPositionalTracker.TRACKER_HAND_LEFT if tracker_name == &"left_hand" else XRPositionalTracker.TRACKER_HAND_RIGHT)
	XRServer.add_tracker(controller._tracker)
	controller._put(at)
	room.add_child(controller)
	return controller


func _exit_tree() -> void:
	XRServer.remove_tracker(_tracker)


func place() -> Vector3:
	return _pose.origin


## Rotates the controller so that the hand's pickup function points at [param target].
func point_at(target: Vector3, pickup: Node3D) -> void:
	_pose.basis = _pose.looking_at(target).basis * pickup.basis.inverse()
	_put(_pose.origin)


func move_to(target: Vector3, meters_per_sec: float) -> void:
	while not place().is_equal_approx(target):
		await get_tree().physics_frame
		_put(place().move_toward(target, meters_per_sec / Engine.physics_ticks_per_second))


func press_grip() -> void:
	_tracker.set_input(&"grip", PRESSED)


func release_grip() -> void:
	_tracker.set_input(&"grip", RELEASED)


func set_trigger(is_pressed: bool) -> void:
	_tracker.set_input(&"trigger", PRESSED if is_pressed else RELEASED)
	_tracker.set_input(&"trigger_click", is_pressed)


func push_stick(to: Vector2) -> void:
	_tracker.set_input(&"primary", to)


func _put(at: Vector3) -> void:
	_pose.origin = at
	_tracker.set_pose(&"grip", _pose, Vector3.ZERO, Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)
