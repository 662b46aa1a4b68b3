class_name LeftFist
extends SkeletonModifier3D
## Closes the left hand of a humanoid skeleton, whatever its player's fingers do.

const FINGERS: Array[String] = ["Index", "Middle", "Ring", "Little"]
const JOINT_RADIANS: Dictionary[String, float] = {"Proximal": 1.2, "Intermediate": 1.4, "Distal": 0.8}


func _process_modification_with_delta(_delta: float) -> void:
	var skeleton := get_skeleton()
	for finger in FINGERS:
		for joint in JOINT_RADIANS:
			var bone := skeleton.find_bone("Left" + finger + joint)
			if bone >= 0:
				var rest := skeleton.get_bone_rest(bone).basis.get_rotation_quaternion()
				skeleton.set_bone_pose_rotation(bone, rest * Quaternion(Vector3.RIGHT, JOINT_RADIANS[joint]))
