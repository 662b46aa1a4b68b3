extends RefCounted
## Fades everything below a node out and in, with any renderer.
##
## Only the [RenderingServer]'s instances change. The nodes keep their materials and visibility,
## which the game may set or replicate meanwhile.

const Dither := preload("dither.gd")
const OUT_SECONDS := 0.2
const IN_SECONDS := 0.5

var _root: Node
var _opacity := 1.0
var _is_out := false
var _is_new := true
## The faded instances. Empty at full opacity.
var _parts: Array[GeometryInstance3D] = []
## Whether parts have entered the tree since the last update, such as those of another model.
var _has_new_parts := false
var _dither: Dither


func _init(root: Node) -> void:
	_root = root


## Whether the node is faded out, or on its way.
func is_out() -> bool:
	return _is_out


## Returns whether anything has changed.
func update(out: bool, delta: float) -> bool:
	_is_out = out
	if _is_new:
		_is_new = false
		# Players who start at one spot must not see the inside of each other's heads.
		delta = INF
	var opacity := move_toward(_opacity, 0.0 if out else 1.0, delta / (OUT_SECONDS if out else IN_SECONDS))
	if opacity == _opacity and not _has_new_parts:
		return false
	if _opacity == 1.0:
		_begin()
	if _opacity == 0.0 or _opacity == 1.0:
		# The materials may have changed since the last copies were made.
		_dither = Dither.new()
	_opacity = opacity
	_has_new_parts = false
	for part in _parts:
		_draw(part, opacity)
	_dither.set_opacity(opacity)
	if opacity == 1.0:
		_end()
	return true


func _begin() -> void:
	_root.get_tree().node_added.connect(_on_node_added)
	for part: GeometryInstance3D in _root.find_children("*", "GeometryInstance3D", true, false):
		_add(part)


func _end() -> void:
	(Engine.get_main_loop() as SceneTree).node_added.disconnect(_on_node_added)
	for part in _parts:
		part.tree_exiting.disconnect(_remove)
	_parts.clear()
	_dither = null


func _on_node_added(node: Node) -> void:
	if node is GeometryInstance3D and is_instance_valid(_root) and _root.is_ancestor_of(node):
		_add(node)
		_has_new_parts = true
		RenderingServer.instance_set_layer_mask(node.get_instance(), 0)


func _add(part: GeometryInstance3D) -> void:
	_parts.append(part)
	part.tree_exiting.connect(_remove.bind(part), CONNECT_ONE_SHOT)


## A part may live on elsewhere, like a cup that was a child of the hand.
func _remove(part: GeometryInstance3D) -> void:
	_parts.erase(part)
	_draw(part, 1.0)


func _draw(part: GeometryInstance3D, opacity: float) -> void:
	var instance := part.get_instance()
	var is_partial := opacity > 0.0 and opacity < 1.0
	var override := part.material_override
	RenderingServer.instance_geometry_set_material_override(instance, _choose(override, is_partial))
	RenderingServer.instance_geometry_set_material_overlay(instance, _choose(part.material_overlay, is_partial))
	var mesh := part as MeshInstance3D
	for surface in mesh.get_surface_override_material_count() if mesh != null else 0:
		var material := mesh.get_surface_override_material(surface)
		if is_partial:
			material = _dither.get_copy(mesh.get_active_material(surface))
		RenderingServer.instance_set_surface_override_material(instance, surface, _choose(material, false))
	# Labels, sprites and the like make their own materials, so they go halfway through.
	var is_shown := opacity > (0.0 if mesh != null or override != null else 0.5)
	RenderingServer.instance_set_layer_mask(instance, part.layers if is_shown else 0)


func _choose(material: Material, is_partial: bool) -> RID:
	if material == null:
		return RID()
	return (_dither.get_copy(material) if is_partial else material).get_rid()
