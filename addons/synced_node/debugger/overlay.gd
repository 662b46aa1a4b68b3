extends Node
## Tints synced nodes in the color of their owner, and draws their visibility radii.
##
## It talks only to the [RenderingServer]. No node, property or material of the game changes, so
## nothing can be replicated or saved. A large scene is visited over many frames.

const PlayerColor := preload("player_color.gd")
const FRAME_BUDGET_USEC := 150
const RANGES_MAX := 64
const CIRCLE_SEGMENTS := 64
const TINT_ALPHA := 0.55

var _source: RefCounted
var _shows_tints := false
var _shows_ranges := false
## The number of the current visit of all nodes.
var _sweep := 0
## For the instance id of each tinted node, the last sweep that has found it.
var _tinted: Dictionary[int, int] = {}
## The drawn radius for the instance id of a root.
var _ranges: Dictionary[int, DrawnRange] = {}
## The rest of the current root's subtree, and its owner. The nodes may have been freed.
var _pending := []
var _pending_owner := 0
## The tinted nodes that are yet to be compared with the sweep that has ended.
var _unchecked: Array[int] = []
var _materials: Dictionary[int, StandardMaterial3D] = {}
var _sphere: ArrayMesh


class DrawnRange:
	var rid: RID
	var radius: float
	var sweep: int


func _init(source: RefCounted) -> void:
	_source = source


func _ready() -> void:
	set_process(false)


func _exit_tree() -> void:
	configure(false, false)


func _process(_delta: float) -> void:
	var deadline := Time.get_ticks_usec() + FRAME_BUDGET_USEC
	while _step() and Time.get_ticks_usec() < deadline:
		pass
	for id: int in _ranges.keys():
		_follow(id)


func configure(shows_tints: bool, shows_ranges: bool) -> void:
	if shows_tints == _shows_tints and shows_ranges == _shows_ranges:
		return
	_shows_tints = shows_tints
	_shows_ranges = shows_ranges
	_pending.clear()
	for id: int in _tinted.keys():
		_remove_tint(id)
	for id: int in _ranges.keys():
		_remove_range(id)
	set_process(shows_tints or shows_ranges)


## Does a small amount of work. Returns [code]false[/code] at the end of a sweep.
func _step() -> bool:
	if not _pending.is_empty():
		var node: Variant = _pending.pop_back()
		if is_instance_valid(node) and not _source.call(&"is_root", node):
			_tint(node)
	elif not _unchecked.is_empty():
		var id: int = _unchecked.pop_back()
		if _tinted.get(id, _sweep) < _sweep - 1:
			_remove_tint(id)
	else:
		var row: Variant = _source.call(&"next_node")
		if row == null:
			_sweep += 1
			_unchecked = _tinted.keys()
			_source.call(&"begin_sweep")
			return false
		if not row.is_empty():
			_visit(row[0], row[1], row[2])
	return true


func _visit(root: Node, owner_id: int, radius: float) -> void:
	if _shows_tints and owner_id != 0:
		_pending_owner = owner_id
		_tint(root)
	var has_space := _ranges.size() < RANGES_MAX or _ranges.has(root.get_instance_id())
	if _shows_ranges and radius > 0.0 and has_space and root.is_inside_tree():
		_draw_range(root, owner_id, radius)


func _tint(node: Node) -> void:
	if node is GeometryInstance3D:
		RenderingServer.instance_geometry_set_material_overlay(node.get_instance(), _material(_pending_owner).get_rid())
		_tinted[node.get_instance_id()] = _sweep
	elif node is CanvasItem:
		RenderingServer.canvas_item_set_self_modulate(node.get_canvas_item(), Color(PlayerColor.of(_pending_owner), node.self_modulate.a))
		_tinted[node.get_instance_id()] = _sweep
	_pending.append_array(node.get_children())


func _remove_tint(id: int) -> void:
	_tinted.erase(id)
	var node := instance_from_id(id)
	if node is GeometryInstance3D:
		var own: Material = node.material_overlay
		RenderingServer.instance_geometry_set_material_overlay(node.get_instance(), own.get_rid() if own else RID())
	elif node is CanvasItem:
		RenderingServer.canvas_item_set_self_modulate(node.get_canvas_item(), node.self_modulate)


func _draw_range(root: Node, owner_id: int, radius: float) -> void:
	if root is not Node3D and root is not CanvasItem:
		return
	var drawn: DrawnRange = _ranges.get(root.get_instance_id())
	if drawn == null:
		drawn = DrawnRange.new()
		drawn.rid = RenderingServer.instance_create2(_unit_sphere().get_rid(), RID()) if root is Node3D else RenderingServer.canvas_item_create()
		_ranges[root.get_instance_id()] = drawn
	drawn.radius = radius
	drawn.sweep = _sweep
	if root is Node3D:
		RenderingServer.instance_set_scenario(drawn.rid, root.get_world_3d().scenario)
		RenderingServer.instance_geometry_set_material_override(drawn.rid, _material(owner_id).get_rid())
	else:
		var pixels: float = radius / _source.call(&"get_meters_per_pixel")
		RenderingServer.canvas_item_set_parent(drawn.rid, root.get_canvas())
		RenderingServer.canvas_item_set_z_index(drawn.rid, RenderingServer.CANVAS_ITEM_Z_MAX)
		RenderingServer.canvas_item_clear(drawn.rid)
		RenderingServer.canvas_item_add_polyline(drawn.rid, _circle(pixels), [PlayerColor.of(owner_id)])


func _follow(id: int) -> void:
	var drawn := _ranges[id]
	var root := instance_from_id(id) as Node
	if root == null or not root.is_inside_tree() or drawn.sweep < _sweep - 1:
		_remove_range(id)
	elif root is Node3D:
		RenderingServer.instance_set_transform(drawn.rid, Transform3D(Basis.from_scale(Vector3.ONE * drawn.radius), root.global_position))
	else:
		RenderingServer.canvas_item_set_transform(drawn.rid, Transform2D(0.0, root.get_global_transform().origin))


func _remove_range(id: int) -> void:
	RenderingServer.free_rid(_ranges[id].rid)
	_ranges.erase(id)


func _material(owner_id: int) -> StandardMaterial3D:
	if not _materials.has(owner_id):
		var material := StandardMaterial3D.new()
		material.shading_mode = BaseMaterial3D.SHADING_MODE_UNSHADED
		material.transparency = BaseMaterial3D.TRANSPARENCY_ALPHA
		material.albedo_color = Color(PlayerColor.of(owner_id), TINT_ALPHA)
		_materials[owner_id] = material
	return _materials[owner_id]


## Returns three circles around the axes.
func _unit_sphere() -> ArrayMesh:
	if _sphere == null:
		_sphere = ArrayMesh.new()
		for axis in 3:
			var points := PackedVector3Array()
			for point in _circle(1.0):
				points.append([Vector3(0.0, point.x, point.y), Vector3(point.x, 0.0, point.y), Vector3(point.x, point.y, 0.0)][axis])
			var arrays := []
			arrays.resize(Mesh.ARRAY_MAX)
			arrays[Mesh.ARRAY_VERTEX] = points
			_sphere.add_surface_from_arrays(Mesh.PRIMITIVE_LINE_STRIP, arrays)
	return _sphere


func _circle(radius: float) -> PackedVector2Array:
	var points := PackedVector2Array()
	for index in CIRCLE_SEGMENTS + 1:
		points.append(Vector2.from_angle(TAU * index / CIRCLE_SEGMENTS) * radius)
	return points
