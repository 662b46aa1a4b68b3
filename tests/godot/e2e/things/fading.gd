extends SubViewport
## Counts the drawn pixels of a fading model, for each way in which a part can get its material.

const Fade := preload("res://addons/synced_node/safety/fade.gd")
const CELL := 32

var _model := Node3D.new()


## Returns the fraction of each part's pixels that keep their color: halfway out, out, out after the
## parts have entered the tree again, and back in.
func measure() -> Array:
	_build()
	var fade := Fade.new(_model)
	fade.update(false, 0.0)
	var whole := await _render()
	var stages := []
	for _half in 2:
		fade.update(true, Fade.OUT_SECONDS / 2.0)
		stages.append(_compare(whole, await _render()))
	remove_child(_model)
	add_child(_model)
	stages.append(_compare(whole, await _render()))
	for _half in 2:
		fade.update(false, Fade.IN_SECONDS / 2.0)
	stages.append(_compare(whole, await _render()))
	return stages


func _build() -> void:
	var standard := StandardMaterial3D.new()
	standard.shading_mode = BaseMaterial3D.SHADING_MODE_UNSHADED
	var toon := ShaderMaterial.new()
	toon.shader = preload("toon.gdshader")
	toon.set_shader_parameter(&"tint", Vector3(1, 0, 0))
	var layered: Material = standard.duplicate()
	layered.next_pass = toon
	_add_part()
	_add_part().mesh.material = standard
	_add_part().set_surface_override_material(0, toon)
	_add_part().material_override = layered
	_add_part().material_overlay = standard
	add_child(_model)
	size = Vector2i(CELL * _model.get_child_count(), CELL)
	transparent_bg = true
	own_world_3d = true
	render_target_update_mode = UPDATE_ALWAYS
	var camera := Camera3D.new()
	camera.set_orthogonal(1.0, 0.1, 10.0)
	camera.position = Vector3((_model.get_child_count() - 1) / 2.0, 0, 1)
	add_child(camera)


func _add_part() -> MeshInstance3D:
	var part := MeshInstance3D.new()
	part.mesh = QuadMesh.new()
	part.position.x = _model.get_child_count()
	_model.add_child(part)
	return part


func _render() -> Image:
	for _frame in 2:
		await RenderingServer.frame_post_draw
	return get_texture().get_image()


func _compare(whole: Image, image: Image) -> Array[float]:
	var fractions: Array[float] = []
	for part in _model.get_child_count():
		var count := 0.0
		for x in range(part * CELL, (part + 1) * CELL):
			for y in CELL:
				var color := image.get_pixel(x, y)
				count += int(color.a > 0.5 and absf(color.r - whole.get_pixel(x, y).r) < 0.1)
		fractions.append(count / (CELL * CELL))
	return fractions
