extends Node
## Hides the head of its parent skeleton from a camera inside it. Other cameras, mirrors and shadows
## keep the head.
##
## Each mesh gets a visibility range that begins outside the head, and two copies for a camera within
## it: one without the head, and one for the shadow. Godot measures that range from the center of a
## mesh's bounds, so the bounds are centered on the eyes.

## The range within which a camera is the player's, and half the size of the bounds, both in the
## skeleton's units. The camera by which a headset culls is behind the eyes.
const RADIUS := 0.3
const EXTENT := 2.2
## Not zero, which would leave the vertices without normals.
const HIDDEN_SCALE := 0.001

var eyes: Node3D

## The copies of each geometry that moves with the head.
var _copies := {}

@onready var _skeleton: Skeleton3D = get_parent()
@onready var _head := _skeleton.find_bone("Head")


func _ready() -> void:
	_skeleton.skeleton_updated.connect(_update)


## Finds what moves with the head in a model. A game can attach and remove things at any time.
func search(model: Node) -> void:
	var parts := model.find_children("*", "GeometryInstance3D", true, false).filter(_is_on_head)
	for part: Variant in _copies.keys():
		if not is_instance_valid(part) or part not in parts:
			_release(part)
	for part: GeometryInstance3D in parts:
		# A level of detail for distant cameras is hidden already.
		if part not in _copies and part.visibility_range_begin == 0.0:
			_copies[part] = _make_copies(part) if part is MeshInstance3D else []
	_update()


## Shows the head to all cameras again.
func restore() -> void:
	for part: Variant in _copies.keys():
		_release(part)


func _release(part: Variant) -> void:
	if is_instance_valid(part):
		part.visibility_range_begin = 0.0
		part.custom_aabb = AABB()
		for copy: Node in _copies[part]:
			copy.free()
	_copies.erase(part)


func _is_on_head(part: Node) -> bool:
	if part in _copies.get(part.get_parent(), []):
		return false
	if _is_skinned(part):
		return true
	while part != null and part is not BoneAttachment3D:
		part = part.get_parent()
	return part != null and part.get_skeleton() == _skeleton and _is_in_head(part.bone_idx)


func _is_skinned(part: Node) -> bool:
	return part is MeshInstance3D and part.skin != null and part.get_node_or_null(part.skeleton) == _skeleton


func _is_in_head(bone: int) -> bool:
	return bone == _head or (bone >= 0 and _is_in_head(_skeleton.get_bone_parent(bone)))


func _make_copies(mesh: MeshInstance3D) -> Array:
	var copies := []
	if _is_skinned(mesh):
		copies.append(_add_copy(mesh, _without_head(mesh.skin), GeometryInstance3D.SHADOW_CASTING_SETTING_OFF))
	if mesh.cast_shadow != GeometryInstance3D.SHADOW_CASTING_SETTING_OFF:
		copies.append(_add_copy(mesh, mesh.skin, GeometryInstance3D.SHADOW_CASTING_SETTING_SHADOWS_ONLY))
	return copies


func _add_copy(mesh: MeshInstance3D, skin: Skin, shadow: GeometryInstance3D.ShadowCastingSetting) -> MeshInstance3D:
	var copy := MeshInstance3D.new()
	copy.mesh = mesh.mesh
	copy.skin = skin
	copy.cast_shadow = shadow
	copy.gi_mode = mesh.gi_mode
	# Some shapes give the body its build.
	for shape in mesh.get_blend_shape_count():
		copy.set_blend_shape_value(shape, mesh.get_blend_shape_value(shape))
	mesh.add_child(copy, false, INTERNAL_MODE_BACK)
	if _is_skinned(mesh):
		copy.skeleton = copy.get_path_to(_skeleton)
	return copy


func _without_head(whole: Skin) -> Skin:
	var skin: Skin = whole.duplicate()
	for bind in skin.get_bind_count():
		var bone := skin.get_bind_name(bind)
		if _is_in_head(_skeleton.find_bone(bone) if bone else skin.get_bind_bone(bind)):
			skin.set_bind_name(bind, &"Head")
			skin.set_bind_pose(bind, skin.get_bind_pose(bind).scaled(Vector3.ONE * HIDDEN_SCALE))
	return skin


func _update() -> void:
	# The skeleton of a replaced model is updated once more.
	if not is_inside_tree() or not is_instance_valid(eyes) or not eyes.is_inside_tree():
		return
	var size := _skeleton.global_basis.y.length()
	var bounds := AABB(eyes.global_position, Vector3.ZERO).grow(EXTENT * size)
	for part: Variant in _copies:
		if is_instance_valid(part) and part.is_inside_tree() and part.global_basis.determinant() != 0.0:
			part.custom_aabb = part.global_transform.affine_inverse() * bounds
			part.visibility_range_begin = RADIUS * size
			for copy: MeshInstance3D in _copies[part]:
				_imitate(copy, part)


static func _imitate(copy: MeshInstance3D, mesh: MeshInstance3D) -> void:
	copy.custom_aabb = mesh.custom_aabb
	copy.visibility_range_end = mesh.visibility_range_begin
	copy.mesh = mesh.mesh
	copy.layers = mesh.layers
	# Setting a material makes the renderer rebuild the instance.
	if copy.material_override != mesh.material_override or copy.material_overlay != mesh.material_overlay:
		copy.material_override = mesh.material_override
		copy.material_overlay = mesh.material_overlay
	for surface in mesh.get_surface_override_material_count():
		if copy.get_surface_override_material(surface) != mesh.get_surface_override_material(surface):
			copy.set_surface_override_material(surface, mesh.get_surface_override_material(surface))
