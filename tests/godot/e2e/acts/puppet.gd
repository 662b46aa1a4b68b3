extends SyncedAvatar.Humanoid
## A humanoid on plain nodes that remembers its solved pose, and models as other programs export them.

const PARTS: Array[String] = ["Shoulder", "UpperArm", "LowerArm", "Hand", "UpperLeg", "LowerLeg", "Foot", "Toes"]
const TORSO: Array[String] = ["Hips", "Spine", "Chest", "UpperChest", "Neck", "Head"]
## The pattern of a paired bone, the names of PARTS and of a finger, and those of TORSO.
const SCHEMES := {
	mixamo = ["mixamorig_{Side}%s", "Shoulder Arm ForeArm Hand UpLeg Leg Foot ToeBase Hand%s%d", "Hips Spine Spine1 Spine2 Neck Head"],
	vrm = ["J_Bip_{S}_%s", "Shoulder UpperArm LowerArm Hand UpperLeg LowerLeg Foot ToeBase %s%d", "J_Bip_C_Hips a b c J_Bip_C_Neck J_Bip_C_Head"],
	unreal = ["%s_{S}", "clavicle upperarm lowerarm hand thigh calf foot ball %s_0%d", "pelvis spine_01 spine_02 spine_03 neck_01 head"],
	rigify = ["DEF-%s.{S}", "shoulder upper_arm forearm hand thigh shin foot toe f_%s.0%d", "DEF-spine DEF-spine.001 DEF-spine.002 DEF-spine.003 DEF-spine.004 DEF-spine.006"],
}

## The global transform of each bone, by name.
var solved := {}
var updates := 0
## The largest distance of the right wrist from its node, in any update.
var wrist_error := 0.0


func start(parent: Node, scene: PackedScene = null) -> Node3D:
	model = scene
	hands_are_wrists = true
	head = _add_point(Vector3(0, 1.6, 0), Basis())
	left_hand = _add_point(Vector3(-0.25, 1.15, -0.15), Basis(Vector3.LEFT, 1.5))
	right_hand = _add_point(Vector3(0.3, 1.35, -0.2), Basis(Vector3.UP, -2.5))
	parent.add_child(self)
	skeleton.skeleton_updated.connect(_remember)
	return self


## Returns the largest distance between the same vertex of two variants of the default model.
func distance_to(other: Node3D) -> float:
	var vertices := [skin_vertices(), other.skin_vertices()]
	return range(vertices[0].size()).map(func(it: int) -> float: return vertices[0][it].distance_to(vertices[1][it])).max()


func skin_vertices() -> Array:
	var mesh: MeshInstance3D = skeleton.get_node("Body")
	var arrays := mesh.mesh.surface_get_arrays(mesh.mesh.get_surface_count() - 1)
	return range(arrays[Mesh.ARRAY_VERTEX].size()).map(func(it: int) -> Vector3:
		var bind: int = arrays[Mesh.ARRAY_BONES][it * 4]
		return solved[skeleton.get_bone_name(mesh.skin.get_bind_bone(bind))] * mesh.skin.get_bind_pose(bind) * arrays[Mesh.ARRAY_VERTEX][it])


func weight_of(shape: String) -> float:
	return skeleton.get_node("Face").get("blend_shapes/" + shape)


## Returns the default model in an A pose, in centimeters, turned, and with arbitrary bone axes. An
## unknown scheme numbers the bones.
static func variant(scheme: String) -> PackedScene:
	var root: Node3D = _DEFAULT_MODEL.instantiate()
	var bones: Skeleton3D = root.get_node("Skeleton3D")
	for arm: int in ["LeftUpperArm", "RightUpperArm"].map(bones.find_bone):
		bones.set_bone_rest(arm, bones.get_bone_rest(arm).rotated_local(Vector3.RIGHT, 0.8))
	var all := range(bones.get_bone_count())
	var axes := all.map(func(it: int) -> Transform3D: return Transform3D(Basis.from_euler(Vector3(1, 2, 3) * it) * 0.01))
	var space := Transform3D(Basis(Vector3.UP, 2.0) * 100.0)
	var rests := all.map(func(it: int) -> Transform3D: return space * bones.get_bone_global_rest(it) * axes[it])
	var names := all.map(func(it: int) -> String: return _rename(bones.get_bone_name(it), scheme, it))
	for mesh: MeshInstance3D in bones.get_children():
		var old := _Retargeting._skin_of(mesh, bones)
		mesh.skin = Skin.new()
		for bind in old.get_bind_count():
			var bone := _Retargeting._bone_of(old, bind, bones)
			mesh.skin.add_named_bind(names[bone], axes[bone].affine_inverse() * old.get_bind_pose(bind))
	for bone: int in all:
		# Rigify holds its limbs by constraints, which are not exported.
		if scheme == "rigify" and bones.get_bone_name(bone).right(8) in ["UpperArm", "UpperLeg"]:
			bones.set_bone_parent(bone, 0)
		var parent := bones.get_bone_parent(bone)
		bones.set_bone_name(bone, names[bone])
		bones.set_bone_rest(bone, rests[parent].affine_inverse() * rests[bone] if parent >= 0 else rests[bone])
	return _pack(root)


## Returns the default model without the bones of its left leg.
static func one_legged() -> PackedScene:
	var root: Node3D = _DEFAULT_MODEL.instantiate()
	var bones: Skeleton3D = root.get_node("Skeleton3D")
	for bone: int in ["LeftLowerLeg", "LeftFoot"].map(bones.find_bone):
		bones.set_bone_parent(bone, -1)
		bones.set_bone_name(bone, "Prop%d" % bone)
	root.name = "Pirate"
	return _pack(root)


## Returns the default model at another size.
static func resized(factor: float) -> PackedScene:
	var root: Node3D = _DEFAULT_MODEL.instantiate()
	root.scale *= factor
	return _pack(root)


## Returns the default model at half its size, with a level tail of 0.2 m on its head.
static func with_tail() -> PackedScene:
	var root: Node3D = resized(0.5).instantiate()
	var bones: Skeleton3D = root.get_node("Skeleton3D")
	var tail := bones.add_bone("Tail")
	bones.set_bone_parent(tail, bones.find_bone("Head"))
	bones.set_bone_parent(bones.add_bone("TailEnd"), tail)
	bones.set_bone_rest(tail + 1, Transform3D(Basis(), Vector3.FORWARD * 0.4))
	root.add_child(preload("vrm_springs.gd").new(), true)
	root.get_child(-1).owner = root
	return _pack(root)


static func read(path: String) -> PackedScene:
	var document := FBXDocument.new() if path.ends_with(".fbx") else GLTFDocument.new()
	var state := FBXState.new() if path.ends_with(".fbx") else GLTFState.new()
	document.append_from_file(path, state)
	return _pack(document.generate_scene(state))


static func _rename(bone: String, scheme: String, index: int) -> String:
	if scheme not in SCHEMES or bone == "Root":
		return "Bone.%03d" % index
	if bone in TORSO:
		return SCHEMES[scheme][2].split(" ")[TORSO.find(bone)]
	var side := "Left" if bone.begins_with("Left") else "Right"
	var part := bone.trim_prefix(side)
	if part != "Eye":
		var renamed: String = SCHEMES[scheme][1].split(" ")[PARTS.find(part)]
		part = renamed if part in PARTS else renamed % [part.capitalize().get_slice(" ", 0), index]
	return SCHEMES[scheme][0].format({Side = side, S = side[0]}) % part


static func _pack(root: Node) -> PackedScene:
	var scene := PackedScene.new()
	scene.pack(root)
	root.free()
	return scene


func _add_point(at: Vector3, turn: Basis) -> Node3D:
	var point := Node3D.new()
	point.transform = Transform3D(turn, at)
	add_child(point)
	return point


func _remember() -> void:
	updates += 1
	for bone in skeleton.get_bone_count():
		solved[skeleton.get_bone_name(bone)] = skeleton.global_transform * skeleton.get_bone_global_pose(bone)
	wrist_error = maxf(wrist_error, solved.RightHand.origin.distance_to(right_hand.global_position))
