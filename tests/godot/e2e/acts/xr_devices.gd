extends Node
## Plays a player's XR devices, and shows any player's trackers through Godot's own nodes.

const VALID := 15
const FINGERS: Array[String] = ["Thumb", "Index", "Middle", "Ring", "Little"]
const PARTS: Array[String] = ["Metacarpal", "Proximal", "Intermediate", "Distal", "Tip"]

var devices: Dictionary[String, XRTracker] = {}
var are_hands_moving := false
var are_fingers_moving := false
var hand_skeleton: Skeleton3D
var face: MeshInstance3D
var nodes: Dictionary[String, XRNode3D] = {}
## The global transforms of the modified bones.
var bones: Dictionary[String, Transform3D] = {}


func _process(_delta: float) -> void:
	var phase := SyncedSession._get_ticks_usec() * 1e-6 * TAU
	for side: String in ["left", "right"]:
		var shift := Vector3(sin(phase), cos(phase), 0) * (0.1 if are_hands_moving else 0.0)
		var grip := Transform3D(Basis(Vector3.RIGHT, 0.4), Vector3(0.2, 1.1, -0.3) + shift)
		if devices.has(side + "_hand"):
			place(side + "_hand", grip)
		var tracker: XRHandTracker = devices.get("/user/hand_tracker/" + side)
		if tracker != null:
			_pose_hand(tracker, grip, 0.6 + (0.5 * sin(phase) if are_fingers_moving else 0.0))


func plug(device: String, tracker: XRTracker) -> XRTracker:
	tracker.name = device
	devices[device] = tracker
	XRServer.add_tracker(tracker)
	return tracker


func unplug(device: String) -> void:
	XRServer.remove_tracker(devices[device])
	devices.erase(device)


func place(device: String, pose := Transform3D.IDENTITY) -> void:
	var tracker: XRPositionalTracker = devices[device] if devices.has(device) else plug(device, XRControllerTracker.new())
	tracker.set_pose(&"default", pose, Vector3.ZERO, Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)


func wear_headset() -> void:
	for device: String in ["head", "left_hand", "right_hand"]:
		place(device, Transform3D(Basis(Vector3.UP, 0.3), Vector3(0, 1.6, 0)))
	var origin := XROrigin3D.new()
	origin.name = "Origin"
	origin.transform = Transform3D(Basis(Vector3.UP, 1.0), Vector3(-2, 0, 0))
	origin.add_child(XRCamera3D.new())
	add_child(origin)
	origin.get_child(0).make_current()


func track_hands() -> void:
	for side: String in ["left", "right"]:
		var tracker := XRHandTracker.new()
		tracker.hand = XRPositionalTracker.TRACKER_HAND_LEFT if side == "left" else XRPositionalTracker.TRACKER_HAND_RIGHT
		tracker.has_tracking_data = true
		plug("/user/hand_tracker/" + side, tracker)


func track_body_and_face() -> void:
	var body: XRBodyTracker = plug("/user/body_tracker", XRBodyTracker.new())
	body.has_tracking_data = true
	for joint in XRBodyTracker.JOINT_MAX:
		var point := Vector3(sin(joint), cos(joint * 2), sin(joint * 3))
		body.set_joint_flags(joint, VALID)
		body.set_joint_transform(joint, Transform3D(Basis.from_euler(point), point * 0.3 + Vector3.UP))
	place("/user/body_tracker", body.get_joint_transform(XRBodyTracker.JOINT_ROOT))
	place("/user/eyes_ext", Transform3D(Basis(Vector3.RIGHT, 0.2), Vector3(0, 1.6, 0)))
	plug("/user/face_tracker", XRFaceTracker.new()).set_blend_shape(XRFaceTracker.FT_JAW_OPEN, 0.7)


## Adds Godot's nodes for these trackers. The hand's skeleton is left to the caller.
func show_trackers(parent: Node3D, body: String, face_tracker: String, eyes: String) -> void:
	hand_skeleton = _skeleton(_hand_bones("Right"))
	var chain := {Root = "", Hips = "Root", LeftUpperLeg = "Hips", LeftLowerLeg = "LeftUpperLeg", LeftFoot = "LeftLowerLeg"}
	var skeleton := _skeleton(chain)
	var modifier := XRBodyModifier3D.new()
	modifier.body_tracker = body
	skeleton.add_child(modifier)
	follow(parent, "body", body).add_child(skeleton)
	follow(parent, "eyes", eyes)
	var mesh := ArrayMesh.new()
	mesh.add_blend_shape(&"jawOpen")
	var arrays := []
	arrays.resize(Mesh.ARRAY_MAX)
	arrays[Mesh.ARRAY_VERTEX] = PackedVector3Array([Vector3.ZERO, Vector3.UP, Vector3.RIGHT])
	mesh.add_surface_from_arrays(Mesh.PRIMITIVE_TRIANGLES, arrays, [arrays])
	face = MeshInstance3D.new()
	face.mesh = mesh
	var expression := XRFaceModifier3D.new()
	expression.face_tracker = face_tracker
	expression.target = ^".."
	face.add_child(expression)
	parent.add_child(face)


func show_devices() -> void:
	show_trackers($Origin, "/user/body_tracker", "/user/face_tracker", "/user/eyes_ext")
	var modifier := XRHandModifier3D.new()
	modifier.hand_tracker = &"/user/hand_tracker/right"
	hand_skeleton.add_child(modifier)
	follow($Origin, "hand", modifier.hand_tracker).add_child(hand_skeleton)


func follow(parent: Node3D, key: String, tracker: String, pose := &"default") -> XRNode3D:
	nodes[key] = XRNode3D.new()
	nodes[key].tracker = tracker
	nodes[key].pose = pose
	parent.add_child(nodes[key])
	return nodes[key]


func shown() -> Dictionary:
	return bones.merged({"eyes": nodes.eyes.global_transform})


## The largest difference from another player's [method shown], in degrees and in meters.
func error(expected: Dictionary) -> Vector2:
	var worst := Vector2.ZERO
	var own := shown()
	for key: String in expected:
		var difference: Transform3D = expected[key].affine_inverse() * own.get(key, Transform3D.IDENTITY)
		var angle := difference.basis.get_rotation_quaternion().angle_to(Quaternion.IDENTITY)
		worst = worst.max(Vector2(rad_to_deg(angle), difference.origin.length()))
	return worst


## The distance from the wrist to a finger's tip.
func reach(finger: String) -> float:
	return bones.RightHand.origin.distance_to(bones["Right%sTip" % finger].origin) if bones.has("RightHand") else NAN


func index_reach_of_body(player_id: int) -> float:
	var body: XRBodyTracker = XRServer.get_tracker("/synced/%d/body" % player_id)
	var tip := body.get_joint_transform(XRBodyTracker.JOINT_RIGHT_INDEX_FINGER_TIP)
	return tip.origin.distance_to(body.get_joint_transform(XRBodyTracker.JOINT_RIGHT_HAND).origin)


func count(player_id: int) -> int:
	# XRServer.get_trackers() omits faces.
	return ["left_hand", "right_hand", "body", "face", "eyes"].filter(func(part: String) -> bool:
		return XRServer.get_tracker("/synced/%d/%s" % [player_id, part]) != null).size()


func _pose_hand(tracker: XRHandTracker, grip: Transform3D, curl: float) -> void:
	var wrist := grip * Transform3D(Basis(Vector3.RIGHT, -2.0), Vector3(0.02, 0.05, 0.04))
	var pose := wrist
	for joint in XRHandTracker.HAND_JOINT_MAX:
		if joint < 2:
			pose = wrist.translated_local(Vector3.UP * 0.05 * (1 - joint))
		elif joint in [2, 6, 11, 16, 21]:
			pose = wrist * Transform3D(Basis(Vector3.BACK, joint * 0.02 - 0.2), Vector3(0.03 - joint * 0.003, 0.03, 0))
		else:
			pose *= Transform3D(Basis.from_euler(Vector3(curl, sin(joint) * 0.05, cos(joint) * 0.05)), Vector3.UP * 0.03)
		tracker.set_hand_joint_flags(joint, VALID)
		tracker.set_hand_joint_transform(joint, pose)
	place(tracker.name, tracker.get_hand_joint_transform(XRHandTracker.HAND_JOINT_PALM))


## The parent of each bone.
func _hand_bones(side: String) -> Dictionary:
	var parents := {side + "Hand": "", side + "Palm": side + "Hand"}
	for finger in FINGERS:
		var parent := side + "Hand"
		for part in PARTS:
			if finger + part != "ThumbIntermediate":
				parents[side + finger + part] = parent
				parent = side + finger + part
	return parents


func _skeleton(parents: Dictionary) -> Skeleton3D:
	var skeleton := Skeleton3D.new()
	for bone: String in parents:
		skeleton.set_bone_parent(skeleton.add_bone(bone), skeleton.find_bone(parents[bone]))
	skeleton.skeleton_updated.connect(func() -> void:
		for bone in skeleton.get_bone_count():
			bones[skeleton.get_bone_name(bone)] = skeleton.global_transform * skeleton.get_bone_global_pose(bone))
	return skeleton
