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
## The bounds of skinned meshes are set again once the eyes have moved this far within the skeleton.
const TOLERANCE := 0.02
## Not zero, which would leave the vertices without normals.
const HIDDEN_SCALE := 0.001

var eyes: Node3D

## The [Part] of each geometry that moves with the head.
var _parts := {}
## The position of the eyes in the skeleton and the skeleton's size, when all bounds were last set.
var _center := Vector3.ZERO
var _size := 0.0

@onready var _skeleton: Skeleton3D = get_parent()
@onready var _head := _skeleton.find_bone("Head")


func _ready() -> void:
	_skeleton.skeleton_updated.connect(_update)


## Finds what moves with the head in a model. A game can attach and remove things at any time.
func search(model: Node) -> void:
	var found := model.find_children("*", "GeometryInstance3D", true, false).filter(_is_on_head)
	for geometry: Variant in _parts.keys():
		if not is_instance_valid(geometry) or geometry not in found:
			_release(geometry)
	for geometry: GeometryInstance3D in found:
		# A level of detail for distant cameras is hidden already.
		if geometry not in _parts and geometry.visibility_range_begin == 0.0:
			_parts[geometry] = Part.new()
			_parts[geometry].is_skinned = _is_skinned(geometry)
			_parts[geometry].copies.assign(_make_copies(geometry) if geometry is MeshInstance3D else [])
	_size = 0.0
	_update()


## Shows the head to all cameras again.
func restore() -> void:
	for geometry: Variant in _parts.keys():
		_release(geometry)


func _release(geometry: Variant) -> void:
	if is_instance_valid(geometry):
		geometry.visibility_range_begin = 0.0
		geometry.custom_aabb = AABB()
		for copy: Node in _parts[geometry].copies:
			copy.free()
	_parts.erase(geometry)


func _is_on_head(part: Node) -> bool:
	if part is MeshInstance3D and part.get_parent() in _parts and part in _parts[part.get_parent()].copies:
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


## Runs in every frame, so it calls the engine's methods, which are faster than its properties.
func _update() -> void:
	# The skeleton of a replaced model is updated once more.
	if not is_inside_tree() or not is_instance_valid(eyes) or not eyes.is_inside_tree():
		return
	var place := _skeleton.get_global_transform()
	if place.basis.determinant() == 0.0:
		return
	var size := place.basis.y.length()
	var point := eyes.get_global_position()
	var center := place.affine_inverse() * point
	var has_moved := center.distance_to(_center) > TOLERANCE or not is_equal_approx(size, _size)
	if has_moved:
		_center = center
		_size = size
	for geometry: Variant in _parts:
		if is_instance_valid(geometry):
			var part: Part = _parts[geometry]
			if has_moved or not part.is_skinned:
				part.enclose(geometry, point, size)
			if part.copies:
				part.imitate(geometry)


## The copies of a geometry, and what they show. Most frames change nothing, and each write makes the
## renderer update an instance.
class Part:
	var copies: Array[MeshInstance3D] = []
	var is_skinned := false

	var _mesh: Mesh
	var _layers := -1
	var _override: Material
	var _overlay: Material
	var _materials: Array[Material] = []


	## Centers the bounds on a global [param point]. [param size] is that of the skeleton.
	func enclose(geometry: GeometryInstance3D, point: Vector3, size: float) -> void:
		if not geometry.is_inside_tree() or geometry.get_global_basis().determinant() == 0.0:
			return
		var bounds := geometry.get_global_transform().affine_inverse() * AABB(point, Vector3.ZERO).grow(EXTENT * size)
		geometry.set_custom_aabb(bounds)
		geometry.set_visibility_range_begin(RADIUS * size)
		for copy in copies:
			copy.set_custom_aabb(bounds)
			copy.set_visibility_range_end(RADIUS * size)


	func imitate(mesh: MeshInstance3D) -> void:
		if mesh.get_mesh() != _mesh or mesh.get_layer_mask() != _layers or mesh.get_material_override() != _override or mesh.get_material_overlay() != _overlay:
			_mesh = mesh.mesh
			_layers = mesh.layers
			_override = mesh.material_override
			_overlay = mesh.material_overlay
			_materials.clear()
			for copy in copies:
				copy.mesh = _mesh
				copy.layers = _layers
				copy.material_override = _override
				copy.material_overlay = _overlay
		var count := mesh.get_surface_override_material_count()
		var is_new := count != _materials.size()
		if is_new:
			_materials.resize(count)
		for surface in count:
			var material := mesh.get_surface_override_material(surface)
			if is_new or material != _materials[surface]:
				_materials[surface] = material
				for copy in copies:
					copy.set_surface_override_material(surface, material)
