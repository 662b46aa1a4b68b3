@tool
extends EditorNode3DGizmoPlugin
## Draws the reach and the grip points of a [SyncedGrab], and the radius of a [SyncedSocket].

const COLORS := {"reach": Color(0.4, 0.8, 1.0, 0.6), "right_hand": Color(1.0, 0.6, 0.2), "left_hand": Color(0.5, 1.0, 0.5)}
const CIRCLE_SEGMENTS := 32
## A right hand at the origin, as pairs of points in meters: an arrow along -Z, a stroke along +Y,
## and the outline of the palm.
const HAND: PackedVector3Array = [
	Vector3.ZERO, Vector3(0, 0, -0.1), Vector3(0, 0, -0.1), Vector3(0, 0.015, -0.08), Vector3(0, 0, -0.1), Vector3(0, -0.015, -0.08),
	Vector3.ZERO, Vector3(0, 0.06, 0),
	Vector3(0.02, 0.04, -0.04), Vector3(0.02, 0.04, 0.04), Vector3(0.02, 0.04, 0.04), Vector3(0.02, -0.04, 0.04),
	Vector3(0.02, -0.04, 0.04), Vector3(0.02, -0.04, -0.04), Vector3(0.02, -0.04, -0.04), Vector3(0.02, 0.04, -0.04),
]

var _materials: Dictionary[String, StandardMaterial3D] = {}


# The materials of create_material() would be faint while the SyncedGrab or a marker is selected.
func _init() -> void:
	for material: String in COLORS:
		_materials[material] = StandardMaterial3D.new()
		_materials[material].albedo_color = COLORS[material]
		_materials[material].shading_mode = BaseMaterial3D.SHADING_MODE_UNSHADED
		_materials[material].transparency = BaseMaterial3D.TRANSPARENCY_ALPHA
		_materials[material].no_depth_test = material != "reach"


func _get_gizmo_name() -> String:
	return "SyncedGrab and SyncedSocket"


# The editor asks once per node, and a SyncedGrab can be added later.
func _has_gizmo(_node: Node3D) -> bool:
	return true


func _redraw(gizmo: EditorNode3DGizmo) -> void:
	gizmo.clear()
	var node := gizmo.get_node_3d()
	if not node.is_inside_tree() or is_zero_approx(node.global_basis.determinant()):
		return
	var lines := _get_lines(node)
	for material: String in lines:
		if not lines[material].is_empty():
			# The distances are in meters, whatever the node's scale.
			var unscaled := node.global_transform.affine_inverse() * node.global_transform.orthonormalized()
			gizmo.add_lines(unscaled * lines[material], _materials[material])


## Returns the pairs of points for each material, in the node's frame without its scale.
static func _get_lines(node: Node3D) -> Dictionary[String, PackedVector3Array]:
	var reach := _get_rounded_box(AABB(), node.radius) if node is SyncedSocket else PackedVector3Array()
	var right := PackedVector3Array()
	var to_node := node.global_transform.orthonormalized().inverse()
	for grab in node.find_children("*", "SyncedGrab", false, false):
		if grab.get_node_or_null(grab.root_path) != node:
			continue
		for path: NodePath in grab.grip_points:
			var marker := grab.get_node_or_null(path) as Node3D
			if marker != null:
				right += to_node * marker.global_transform.orthonormalized() * HAND
		if grab.auto_grab:
			for box in _get_boxes(node, to_node):
				reach += _get_rounded_box(box, grab.reach)
	return {"reach": reach, "right_hand": right, "left_hand": Transform3D.FLIP_X * right}


## Returns the bounds of each collision shape, or else the origin.
static func _get_boxes(node: Node3D, to_node: Transform3D) -> Array[AABB]:
	var boxes: Array[AABB] = []
	for child in node.get_children():
		if child is CollisionShape3D and child.shape != null and not child.disabled:
			boxes.append(to_node * child.global_transform * child.shape.get_debug_mesh().get_aabb())
	if boxes.is_empty():
		boxes.append(AABB())
	return boxes


## Returns three outlines of the points within [param radius] of a box.
static func _get_rounded_box(box: AABB, radius: float) -> PackedVector3Array:
	var lines := PackedVector3Array()
	for axis in 3:
		var outline := PackedVector3Array()
		for index in CIRCLE_SEGMENTS:
			var angle := TAU * (index + 0.5) / CIRCLE_SEGMENTS
			var direction := Vector3.ZERO
			direction[(axis + 1) % 3] = cos(angle)
			direction[(axis + 2) % 3] = sin(angle)
			outline.append(box.get_center() + direction.sign() * box.size / 2.0 + direction * radius)
		for index in CIRCLE_SEGMENTS:
			lines.append_array([outline[index - 1], outline[index]])
	return lines
