extends RefCounted
## The skeleton: an adult in a T pose who faces +Z, with SkeletonProfileHumanoid's names and axes.

## Global positions in meters. Paired joints are given for the left side.
const JOINTS := {
	"Root": Vector3.ZERO,
	"Hips": Vector3(0, 0.94, 0),
	"Spine": Vector3(0, 1.04, 0),
	"Chest": Vector3(0, 1.16, 0),
	"UpperChest": Vector3(0, 1.28, 0),
	"Neck": Vector3(0, 1.43, 0),
	"Head": Vector3(0, 1.51, 0),
	"Eye": Vector3(0.045, 1.6, 0.1),
	"Shoulder": Vector3(0.03, 1.37, 0),
	"UpperArm": Vector3(0.17, 1.37, 0),
	"LowerArm": Vector3(0.45, 1.37, 0),
	"Hand": Vector3(0.705, 1.37, 0),
	"UpperLeg": Vector3(0.085, 0.88, 0),
	"LowerLeg": Vector3(0.085, 0.48, 0),
	"Foot": Vector3(0.085, 0.08, 0),
	"Toes": Vector3(0.085, 0.025, 0.12),
}
## Each finger's first joint relative to the wrist, and the lengths of its three bones.
const FINGERS := {
	"Thumb": [Vector3(0.026, -0.01, 0.02), [0.04, 0.033, 0.03]],
	"Index": [Vector3(0.092, 0, 0.031), [0.038, 0.025, 0.024]],
	"Middle": [Vector3(0.095, 0, 0.01), [0.042, 0.027, 0.025]],
	"Ring": [Vector3(0.092, 0, -0.011), [0.039, 0.025, 0.024]],
	"Little": [Vector3(0.086, 0, -0.031), [0.031, 0.02, 0.022]],
}


static func build() -> Skeleton3D:
	var profile := SkeletonProfileHumanoid.new()
	var skeleton := Skeleton3D.new()
	for index in profile.bone_size:
		var name := String(profile.get_bone_name(index))
		if name == "Jaw":
			continue
		var parent := skeleton.find_bone(profile.get_bone_parent(index))
		var above := skeleton.get_bone_global_rest(parent) if parent >= 0 else Transform3D.IDENTITY
		var axes := profile.get_reference_pose(index).basis.orthonormalized()
		var bone := skeleton.add_bone(name)
		skeleton.set_bone_parent(bone, parent)
		skeleton.set_bone_rest(bone, Transform3D(axes, _offset(name, above)))
	skeleton.reset_bone_poses()
	return skeleton


## Returns the names of a finger's bones without their side, from the hand to the tip.
static func of_finger(finger: String) -> Array[String]:
	if finger == "Thumb":
		return ["ThumbMetacarpal", "ThumbProximal", "ThumbDistal"]
	return [finger + "Proximal", finger + "Intermediate", finger + "Distal"]


static func _offset(name: String, parent: Transform3D) -> Vector3:
	var mirror := Vector3(-1 if name.begins_with("Right") else 1, 1, 1)
	var joint := name.trim_prefix("Left").trim_prefix("Right")
	for finger: String in FINGERS:
		var index := of_finger(finger).find(joint)
		if index == 0:
			return parent.basis.inverse() * (FINGERS[finger][0] * mirror)
		if index > 0:
			return Vector3.UP * FINGERS[finger][1][index - 1]
	return parent.inverse() * (JOINTS[joint] * mirror)
