extends Node
## Plays one of a player's hands: bare, or with a controller.

const VALID := 15

var joints := XRHandTracker.new()
var controller := XRControllerTracker.new()

var _pose := Transform3D.IDENTITY
var _is_fist := false
var _is_pinching := false


func _init(side: String) -> void:
	name = side.capitalize()
	joints.name = "/user/hand_tracker/" + side
	joints.hand_tracking_source = XRHandTracker.HAND_TRACKING_SOURCE_UNOBSTRUCTED
	controller.name = side + "_hand"


func _enter_tree() -> void:
	XRServer.add_tracker(joints)
	XRServer.add_tracker(controller)


func _exit_tree() -> void:
	XRServer.remove_tracker(joints)
	XRServer.remove_tracker(controller)


## Places the knuckles. The fingers point along +Y, and the palm faces +Z.
func place(pose: Transform3D) -> void:
	_pose = pose
	joints.has_tracking_data = true
	await gesture(_is_fist, _is_pinching)


func gesture(is_fist: bool, is_pinching := false) -> void:
	_is_fist = is_fist
	_is_pinching = is_pinching
	var bone := _pose
	for joint in XRHandTracker.HAND_JOINT_MAX:
		if joint < XRHandTracker.HAND_JOINT_INDEX_FINGER_METACARPAL:
			bone = _pose.translated_local(Vector3(0.06 if joint > 1 else 0.0, -0.08, 0))
		elif joint % 5 == 1:
			bone = _pose.translated_local(Vector3((6 - joint) * 0.004, -0.03, 0))
		else:
			bone = bone.translated_local(Vector3.UP * 0.03).rotated_local(Vector3.RIGHT, 1.3 if is_fist else 0.1)
		joints.set_hand_joint_transform(joint, bone)
		joints.set_hand_joint_flags(joint, VALID)
	if is_pinching:
		var tip := joints.get_hand_joint_transform(XRHandTracker.HAND_JOINT_INDEX_FINGER_TIP)
		joints.set_hand_joint_transform(XRHandTracker.HAND_JOINT_THUMB_TIP, tip)
	for frame in 2:
		await get_tree().process_frame


func pick_up_controller(grip: float) -> void:
	joints.hand_tracking_source = XRHandTracker.HAND_TRACKING_SOURCE_CONTROLLER
	controller.profile = "/interaction_profiles/oculus/touch_controller"
	controller.set_pose(&"grip", _pose, Vector3.ZERO, Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)
	controller.set_input(&"grip", grip)
	await gesture(true)


## Godot keeps the pose valid in either case: a runtime tracks the controller where it lies, or
## takes its profile away.
func put_down_controller(is_still_tracked: bool) -> void:
	if is_still_tracked:
		joints.hand_tracking_source = XRHandTracker.HAND_TRACKING_SOURCE_UNOBSTRUCTED
	else:
		joints.hand_tracking_source = XRHandTracker.HAND_TRACKING_SOURCE_UNKNOWN
		controller.profile = "/interaction_profiles/none"
	controller.set_input(&"grip", 0.0)
	await gesture(false)
