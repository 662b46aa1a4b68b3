@tool
extends RefCounted
## Finds the bones of [SkeletonProfileHumanoid] in a skeleton: by their names, or else by its shape.

const BoneTree := preload("bone_tree.gd")
const SIDES: Array[String] = ["Left", "Right"]
const ARM: Array[String] = ["UpperArm", "LowerArm", "Hand"]
const LEG: Array[String] = ["UpperLeg", "LowerLeg", "Foot"]
## The order matters: "leg" is the thigh only if another bone is the shin.
const PAIRED_NAMES := {
	"Hand": ["wrist", "hand", "palm", "fist"],
	"LowerArm": ["lowerarm", "forearm", "armlower", "elbow", "radius"],
	"UpperArm": ["upperarm", "armupper", "uparm", "arm", "humerus", "shldr", "shoulder"],
	"Shoulder": ["clavicle", "collar", "shoulder"],
	"Foot": ["ankle", "foot"],
	"LowerLeg": ["lowerleg", "leglower", "shin", "calf", "knee", "tibia", "leg"],
	"UpperLeg": ["upperleg", "legupper", "upleg", "thigh", "femur", "leg", "hip"],
	"Toes": ["toes", "toebase", "toe", "ball"],
	"Eye": ["eye", "faceeye"],
}
const SINGLE_NAMES := {"Hips": ["hips", "hip", "pelvis"], "Neck": ["neck"], "Head": ["head"], "Jaw": ["jaw", "jawroot"]}
const FINGER_NAMES := {"Thumb": "thumb", "Index": "index", "Middle": "mid(dle)?", "Ring": "ring", "Little": "little|pinky"}

## The skeleton with the fewest missing bones. [code]null[/code] if the scene has none.
var tree: BoneTree
## The index of each bone that was found, by its name in the profile.
var found: Dictionary[String, int] = {}


## Returns the names of a finger's three bones, without the side.
static func joints_of(finger: String) -> Array:
	var joints := ["Metacarpal", "Proximal", "Distal"] if finger == "Thumb" else ["Proximal", "Intermediate", "Distal"]
	return joints.map(func(joint: String) -> String: return finger + joint)


## [param root] is an instance of the model, without a parent.
func _init(root: Node) -> void:
	var skeletons := root.find_children("*", "Skeleton3D", true, false) if root is Node3D else []
	for skeleton: Skeleton3D in ([root] if root is Skeleton3D else []) + skeletons:
		var best := [tree, found, get_missing().size()]
		tree = BoneTree.new(skeleton)
		_search()
		if get_missing().size() >= best[2]:
			tree = best[0]
			found = best[1]


## Returns the required bones that were not found, or that have no length.
func get_missing() -> PackedStringArray:
	var missing := PackedStringArray(["Hips", "Head"].filter(func(it: String) -> bool: return it not in found))
	if missing.is_empty() and not _are_apart("Hips", "Head"):
		missing.append("Head")
	for side in SIDES:
		for limb: Array in [ARM, LEG]:
			for index in 3:
				var bone: String = side + limb[index]
				var neighbor: String = side + limb[index - 1] if index > 0 else _mirrored(bone)
				if bone not in found or (neighbor in found and not _are_apart(bone, neighbor)):
					missing.append(bone)
	return missing


## Returns the model's left, up and front in the space of its scene.
func get_axes() -> Basis:
	var height := _at("Head") - (_at("LeftFoot") + _at("RightFoot")) / 2.0
	var up := Vector3.ZERO
	up[height.abs().max_axis_index()] = signf(height[height.abs().max_axis_index()])
	var left := (_at("LeftUpperArm") - _at("RightUpperArm")).slide(up).normalized()
	return Basis(left, up, left.cross(up))


func _search() -> void:
	found = {}
	_find_by_names()
	if not get_missing().is_empty():
		var named := found.duplicate()
		_find_by_shape()
		if not get_missing().is_empty():
			found = named
			return
	_find_spine()
	for side in SIDES:
		_find_fingers(side)
	# Neither a shape nor a mirrored scene tells left from right, but toes point forward.
	if "LeftToes" in found and (_at("LeftToes") - _at("LeftFoot")).normalized().dot(get_axes().z) < -0.3:
		var swapped: Dictionary[String, int] = {}
		for bone in found:
			swapped[_mirrored(bone)] = found[bone]
		found = swapped


func _find_by_names() -> void:
	for bone: String in SINGLE_NAMES:
		_find_named("", bone, SINGLE_NAMES[bone])
	for side in SIDES:
		for bone: String in PAIRED_NAMES:
			_find_named(side, bone, PAIRED_NAMES[bone])
	# Rigify numbers the bones from the hips to the head.
	var spine := tree.bones.filter(func(bone: int) -> bool: return tree.parts[bone] == "spine")
	if spine.size() >= 6 and "Head" not in found:
		found.merge({"Hips": spine[0], "Neck": spine[4], "Head": spine[-1]})
	if "Hips" not in found and found.has_all(["Head", "LeftUpperLeg"]):
		_assign("Hips", tree.common_ancestor(found.Head, found.LeftUpperLeg))


func _find_named(side: String, role: String, names: Array) -> void:
	for part: String in names:
		var joined := [side.left(1).to_lower() + part, side.to_lower() + part]
		for bone in tree.bones:
			if tree.parts[bone] in joined if tree.sides[bone] == "" else (tree.sides[bone] == side and tree.parts[bone] == part):
				_assign(side + role, bone)


## Expects an upright model. The legs are the pair of limbs that ends lowest, and the arms are the
## pair above them with the most bones.
func _find_by_shape() -> void:
	var head: int = found.get("Head", -1)
	var pairs := _find_limb_pairs()
	found = {}
	pairs.sort_custom(func(a: Array, b: Array) -> bool: return _drop(a[0]) > _drop(b[0]))
	if pairs.is_empty():
		return
	var legs: Array = pairs.pop_front()
	var waist := tree.at(legs[0][0]).y + _drop(legs[0]) * 0.25
	pairs = pairs.filter(func(it: Array) -> bool:
		return tree.at(it[0][0]).y > waist and tree.distance(it[0][0], it[0][2]) > _drop(legs[0]) * 0.3)
	pairs.sort_custom(func(a: Array, b: Array) -> bool: return tree.subtree(a[0][0]).size() > tree.subtree(b[0][0]).size())
	if pairs.is_empty():
		return
	var arms: Array = pairs[0]
	var chest := tree.common_ancestor(arms[0][0], arms[1][0])
	_assign("Hips", tree.common_ancestor(chest, legs[0][0]))
	_assign("Head", head if head >= 0 else _find_head(chest, arms))
	for side in 2:
		for index in 3:
			_assign(SIDES[side] + ARM[index], arms[side][index])
			_assign(SIDES[side] + LEG[index], legs[side][index])
		if tree.skeleton.get_bone_parent(arms[side][0]) != chest:
			_assign(SIDES[side] + "Shoulder", tree.skeleton.get_bone_parent(arms[side][0]))
		for toes: int in tree.chain(legs[side][2]).slice(1, 2):
			_assign(SIDES[side] + "Toes", toes)


## Returns the limbs that branch from one bone and mirror each other, the one toward +X first.
func _find_limb_pairs() -> Array:
	var pairs := []
	for bone in tree.bones:
		var limbs := Array(tree.skeleton.get_bone_children(bone)).map(_find_limb).filter(func(it: Array) -> bool: return it != [])
		for a: Array in limbs:
			for b: Array in limbs:
				var across := tree.at(a[0]) - tree.at(b[0])
				var length := tree.distance(a[0], a[2])
				var difference := absf(length - tree.distance(b[0], b[2])) + absf(across.y)
				if across[across.abs().max_axis_index()] > 0.0 and difference < length * 0.1:
					pairs.append([a, b])
	return pairs


## Returns the three consecutive bones of a branch that are farthest apart, or nothing.
func _find_limb(branch: int) -> Array:
	var chain := tree.chain(branch)
	var limb := []
	var longest := 0.0
	for index in mini(chain.size() - 2, 3):
		# Only a hand has that many branches.
		if index < 2 and tree.skeleton.get_bone_children(chain[index + 2]).size() > 3:
			return chain.slice(index, index + 3)
		var length := minf(tree.distance(chain[index], chain[index + 1]), tree.distance(chain[index + 1], chain[index + 2]))
		if length > longest and tree.parts[chain[index + 2]] not in PAIRED_NAMES.LowerArm:
			longest = length
			limb = chain.slice(index, index + 3)
	return limb


func _find_head(chest: int, arms: Array) -> int:
	var top := chest
	for branch in tree.skeleton.get_bone_children(chest):
		var bones := tree.subtree(branch)
		if arms[0][0] not in bones and arms[1][0] not in bones:
			for bone in bones:
				top = bone if tree.at(bone).y > tree.at(top).y else top
	var path := tree.lineage(top).slice(tree.lineage(chest).size())
	for bone: int in path:
		if tree.skeleton.get_bone_children(bone).size() > 1:
			return bone
	if path.is_empty() or (path.size() == 1 and tree.parts[top] == "neck"):
		return -1
	# A third bone marks the top of the head.
	return path[-2] if path.size() > 2 else top


func _find_spine() -> void:
	var below := tree.lineage(found.Hips)
	var path := tree.lineage(found.Head).slice(0, -1).filter(func(bone: int) -> bool: return bone not in below)
	var chest := path.find(tree.common_ancestor(found.Head, found.LeftUpperArm))
	if chest >= 0 and chest + 1 < path.size():
		_assign("Neck", path[chest + 1])
	if found.get("Neck", -1) in path:
		path.resize(path.find(found.Neck))
	if not path.is_empty():
		_assign("Spine", path[0])
		_assign("Chest", path[path.size() >> 1])
		_assign("UpperChest", path[-1])


func _find_fingers(side: String) -> void:
	var hand := found[side + "Hand"]
	var in_hand := tree.subtree(hand)
	var unnamed: Array[String] = []
	for finger: String in FINGER_NAMES:
		var pattern := RegEx.create_from_string("^(hand|finger)*(%s)(finger|metacarpal|proximal|intermediate|distal)*$" % FINGER_NAMES[finger])
		var bones := tree.bones.filter(func(bone: int) -> bool:
			return (tree.sides[bone] == side or bone in in_hand) and pattern.search(tree.parts[bone]) != null)
		_assign_finger(side, finger, bones)
		if bones.is_empty():
			unnamed.append(finger)
	var chains := _find_free_chains(hand)
	if "Thumb" in unnamed and chains.size() > 1:
		chains.sort_custom(func(a: Array, b: Array) -> bool: return tree.distance(hand, a[1]) < tree.distance(hand, b[1]))
		_assign_finger(side, "Thumb", chains.pop_front())
	unnamed.erase("Thumb")
	var thumb: int = found.get(side + "ThumbProximal", -1)
	if thumb >= 0:
		var along := (tree.at(hand) - _at(side + "LowerArm")).normalized()
		var inward := (tree.at(hand) - tree.at(thumb)).slide(along)
		chains.sort_custom(func(a: Array, b: Array) -> bool: return tree.at(a[0]).dot(inward) < tree.at(b[0]).dot(inward))
		for index in mini(chains.size(), unnamed.size()):
			_assign_finger(side, unnamed[index], chains[index])


## Returns the unbranched chains of at least two unassigned bones below a bone.
func _find_free_chains(bone: int) -> Array:
	var chains := []
	for child in tree.skeleton.get_bone_children(bone):
		var bones := tree.subtree(child)
		if bones.any(func(it: int) -> bool: return tree.skeleton.get_bone_children(it).size() > 1):
			chains += _find_free_chains(child)
		elif bones.size() > 1 and bones.all(func(it: int) -> bool: return found.find_key(it) == null):
			chains.append(bones)
	return chains


func _assign_finger(side: String, finger: String, bones: Array) -> void:
	# A fourth bone is either the tip, or a metacarpal, which starts near the wrist.
	if finger != "Thumb" and bones.size() > 3 and tree.distance(found[side + "Hand"], bones[0]) < tree.distance(bones[0], bones[1]):
		bones = bones.slice(1)
	for index in mini(bones.size(), 3):
		_assign(side + joints_of(finger)[index], bones[index])


## The first bone for a role wins, and so does the first role for a bone.
func _assign(role: String, bone: int) -> void:
	if bone >= 0 and role not in found and found.find_key(bone) == null:
		found[role] = bone


func _at(role: String) -> Vector3:
	return tree.at(found[role])


func _are_apart(a: String, b: String) -> bool:
	return (_at(a) - _at(b)).is_finite() and not _at(a).is_equal_approx(_at(b))


func _drop(limb: Array) -> float:
	return tree.at(limb[0]).y - tree.at(limb[2]).y


static func _mirrored(role: String) -> String:
	return role.replace("Left", "Right") if role.begins_with("Left") else role.replace("Right", "Left")
