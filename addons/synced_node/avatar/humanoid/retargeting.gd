extends RefCounted
## Gives a model the bone names, hierarchy and bone axes of [SkeletonProfileHumanoid], which XR
## trackers also use, without changing its look. The result faces +Z, and stands on the origin.
## Absent bones are added, and move nothing. Computed once per model, and applied to each instance.

const BoneFinder := preload("bone_finder.gd")
const BoneTree := preload("bone_tree.gd")
const EYE_HEIGHT := 1.6
## An absent bone is placed on the next one.
const STAND_INS := {
	"Neck": "Head", "UpperChest": "Neck", "Chest": "UpperChest", "Spine": "Chest", "Jaw": "Head",
	"LeftShoulder": "LeftUpperArm", "RightShoulder": "RightUpperArm", "LeftToes": "LeftFoot", "RightToes": "RightFoot",
}

## The height of the model's top above its eyes.
var crown: float
## The height of the eyes before the conversion, in the units of the model's scene.
var eye_height: float

## Only valid in the constructor, as its skeleton belongs to one instance.
var _tree: BoneTree
var _skeleton_path: NodePath
## From the space of the scene to that of the result.
var _conversion: Transform3D
var _roles: Dictionary[String, int]
## The global rotations of the profile's bones.
var _reference: Dictionary[String, Basis] = {}
## The next five are indexed by bone. The rests are global.
var _names: Array[String] = []
var _parents: Array[int] = []
var _rests: Array[Transform3D] = []
## The names before the conversion.
var _original_names: Array[String]
## From a bone's old space to its new one.
var _corrections: Array[Transform3D] = []
## The new skins, by the path of their mesh.
var _skins: Dictionary[NodePath, Skin] = {}


## [param finder] must have found all required bones in [param root].
func _init(root: Node3D, finder: BoneFinder) -> void:
	_tree = finder.tree
	_roles = finder.found.duplicate()
	_skeleton_path = root.get_path_to(_tree.skeleton)
	var eyes := _find_conversion(root, Transform3D(finder.get_axes().transposed()))
	for bone in _tree.rests.size():
		var rest := _conversion * _tree.rests[bone]
		_names.append(_tree.skeleton.get_bone_name(bone))
		_parents.append(_tree.skeleton.get_bone_parent(bone))
		_rests.append(Transform3D(Basis(rest.basis.get_rotation_quaternion()) if rest.basis.determinant() else Basis(), rest.origin))
	_original_names = _names.duplicate()
	_adopt_strays()
	_follow_profile(eyes)
	for side in BoneFinder.SIDES:
		_aim([side + "UpperLeg", side + "LowerLeg", side + "Foot"], Basis())
		_aim_hand(side, _aim([side + "UpperArm", side + "LowerArm", side + "Hand"], Basis()))
	for bone in _names.size():
		var role: Variant = _roles.find_key(bone)
		_names[bone] = role if role != null else _names[bone] + ("_Original" if _names[bone] in _roles else "")
	for bone in _tree.rests.size():
		_corrections.append(_rests[bone].affine_inverse() * _conversion * _tree.rests[bone])
	_tree = null


## Converts an instance that has no parent yet. Returns its skeleton, whose space is then that of the
## instance's parent.
func apply(root: Node3D) -> Skeleton3D:
	var skeleton: Skeleton3D = root.get_node(_skeleton_path)
	var meshes := _find_skinned(root, skeleton)
	root.transform = _conversion * root.transform
	for node: Node3D in [skeleton] + meshes:
		node.transform = BoneTree.place_of(node.get_parent()).affine_inverse()
	for mesh: MeshInstance3D in meshes:
		var path := root.get_path_to(mesh)
		if path not in _skins:
			_skins[path] = _convert_skin(_skin_of(mesh, skeleton), skeleton)
		mesh.skin = _skins[path]
	var attached := {}
	for child in skeleton.get_children():
		if child is BoneAttachment3D and skeleton.find_bone(child.bone_name) >= 0:
			attached[child] = skeleton.find_bone(child.bone_name)
	_replace_bones(skeleton)
	for attachment: BoneAttachment3D in attached:
		attachment.bone_name = _names[attached[attachment]]
		for child: Node3D in attachment.find_children("*", "Node3D", false, false):
			child.transform = _corrections[attached[attachment]] * child.transform
	return skeleton


## Returns the bone that had this name before the conversion, or -1.
func find_original(name: String) -> int:
	return _original_names.find(name)


## Converts a point from a bone's old space to its new one.
func convert_offset(bone: int, offset: Vector3) -> Vector3:
	return _corrections[bone] * offset


func _replace_bones(skeleton: Skeleton3D) -> void:
	skeleton.clear_bones()
	skeleton.show_rest_only = false
	for name in _names:
		skeleton.add_bone(name)
	for bone in _names.size():
		var parent := _parents[bone]
		skeleton.set_bone_parent(bone, parent)
		skeleton.set_bone_rest(bone, (_rests[parent].inverse() * _rests[bone] if parent >= 0 else _rests[bone]).orthonormalized())
	skeleton.reset_bone_poses()


func _convert_skin(old: Skin, skeleton: Skeleton3D) -> Skin:
	var skin := Skin.new()
	for bind in old.get_bind_count():
		var bone := _bone_of(old, bind, skeleton)
		skin.add_bind(bone, _corrections[bone] * old.get_bind_pose(bind))
	return skin


## Returns the converted point between the eyes.
func _find_conversion(root: Node3D, turn: Transform3D) -> Vector3:
	var head := turn * _tree.at(_roles.Head)
	var ankle := turn * _tree.at(_roles.LeftFoot)
	var height := head.y - ankle.y
	var bounds := AABB(head, Vector3.ZERO)
	for mesh: MeshInstance3D in _find_skinned(root, _tree.skeleton):
		var skin := _skin_of(mesh, _tree.skeleton)
		if skin.get_bind_count() > 0:
			bounds = bounds.merge(turn * _tree.rests[_bone_of(skin, 0, _tree.skeleton)] * skin.get_bind_pose(0) * mesh.get_aabb())
	for attachment: BoneAttachment3D in _tree.skeleton.find_children("*", "BoneAttachment3D", false, false):
		if attachment.bone_name == _tree.skeleton.get_bone_name(_roles.Head):
			for mesh: MeshInstance3D in attachment.find_children("*", "MeshInstance3D", false, false):
				bounds = bounds.merge(turn * _tree.rests[_roles.Head] * mesh.transform * mesh.get_aabb())
	var floors := [0.0, bounds.position.y, ankle.y - height * 0.05]
	var sole: float = floors.filter(func(y: float) -> bool: return y <= ankle.y and y >= ankle.y - height * 0.2)[0]
	var eyes := head + Vector3(0.0, 0.4, 0.4) * clampf(bounds.end.y - head.y, height * 0.13, height * 0.6)
	if _roles.has_all(["LeftEye", "RightEye"]):
		eyes = turn * (_tree.at(_roles.LeftEye) + _tree.at(_roles.RightEye)) / 2.0
	var hips := turn * _tree.at(_roles.Hips)
	eye_height = eyes.y - sole
	var fit := Transform3D(Basis(), -Vector3(hips.x, sole, hips.z)).scaled(Vector3.ONE * EYE_HEIGHT / eye_height)
	_conversion = fit * turn
	crown = clampf((fit * bounds.end).y - EYE_HEIGHT, 0.1, 1.0)
	return fit * eyes


## Bones that followed the body only through the constraints of a modeling program would stay behind.
func _adopt_strays() -> void:
	var known := _roles.values()
	var above_hips := _tree.lineage(_roles.Hips)
	for bone in _tree.bones:
		if bone in above_hips:
			_parents[bone] = _roles.Hips
		elif _parents[bone] in above_hips.slice(0, -1) or _parents[bone] not in _tree.bones:
			known.sort_custom(func(a: int, b: int) -> bool: return _tree.distance(bone, a) < _tree.distance(bone, b))
			_parents[bone] = _roles.Head if _rests[bone].origin.y > _at("Neck" if "Neck" in _roles else "Head").y else known[0]


func _follow_profile(eyes: Vector3) -> void:
	for role: String in STAND_INS:
		_add(role, "Hips", _at(STAND_INS[role]))
	var profile := SkeletonProfileHumanoid.new()
	# The first bone is the root, which the hips do not need.
	for index in range(1, profile.bone_size):
		var role := String(profile.get_bone_name(index))
		var parent := String(profile.get_bone_parent(index))
		if role not in _roles:
			_add(role, parent, eyes if role.ends_with("Eye") else _at(parent))
		_reference[role] = (_reference.get(parent, Basis()) * profile.get_reference_pose(index).basis).orthonormalized()
		_parents[_roles[role]] = _roles.get(parent, -1)
		_rests[_roles[role]].basis = _reference[role]


## Points each bone's Y axis at the next one. [param turn] is how far the parent has turned from the
## profile's T pose. Returns the same for the last bone that was aimed.
func _aim(chain: Array, turn: Basis) -> Basis:
	for index in chain.size() - 1:
		turn = _aim_at(chain[index], _at(chain[index + 1]), turn)
	return turn


func _aim_at(role: String, point: Vector3, turn: Basis) -> Basis:
	var along := point - _at(role)
	if not along.is_zero_approx():
		turn = Basis(Quaternion((turn * _reference[role].y).normalized(), along.normalized())) * turn
	_rests[_roles[role]].basis = (turn * _reference[role]).orthonormalized()
	return turn


func _aim_hand(side: String, turn: Basis) -> void:
	var hand := side + "Hand"
	var knuckles := ["Index", "Middle", "Ring", "Little"].map(func(it: String) -> Vector3: return _at(side + it + "Proximal") - _at(hand))
	knuckles = knuckles.filter(func(it: Vector3) -> bool: return not it.is_zero_approx())
	if knuckles.size() > 1:
		var along: Vector3 = knuckles[1].normalized()
		var palm := along.cross(knuckles[0] - knuckles[-1]).normalized() * (1.0 if side == "Left" else -1.0)
		if palm.is_normalized():
			turn = Basis(along.cross(palm), along, palm) * _reference[hand].inverse()
	_rests[_roles[hand]].basis = turn * _reference[hand]
	for finger: String in BoneFinder.FINGER_NAMES:
		var chain := BoneFinder.joints_of(finger).map(func(it: String) -> String: return side + it)
		_aim_at(chain[2], _find_tip(_roles[chain[1]], _roles[chain[2]]), _aim(chain, turn))


func _find_tip(middle: int, last: int) -> Vector3:
	var end := _parents.find(last)
	return _rests[end].origin if end >= 0 else _rests[middle].origin.lerp(_rests[last].origin, 1.8)


func _add(role: String, parent: String, position: Vector3) -> void:
	if role not in _roles:
		_roles[role] = _names.size()
		_names.append(role)
		_parents.append(_roles[parent])
		_rests.append(Transform3D(_rests[_roles[parent]].basis, position))


func _at(role: String) -> Vector3:
	return _rests[_roles[role]].origin


static func _find_skinned(root: Node, skeleton: Skeleton3D) -> Array:
	return root.find_children("*", "MeshInstance3D", true, false).filter(func(mesh: MeshInstance3D) -> bool:
		return mesh.get_node_or_null(mesh.skeleton) == skeleton)


static func _skin_of(mesh: MeshInstance3D, skeleton: Skeleton3D) -> Skin:
	return mesh.skin if mesh.skin != null else skeleton.create_skin_from_rest_transforms()


static func _bone_of(skin: Skin, bind: int, skeleton: Skeleton3D) -> int:
	var name := skin.get_bind_name(bind)
	return clampi(skeleton.find_bone(name) if name else skin.get_bind_bone(bind), 0, skeleton.get_bone_count() - 1)
