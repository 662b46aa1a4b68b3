extends RefCounted
## Compares the addon's default avatar with a newly generated one. Their bytes may differ between
## versions of Godot, so this compares their contents.

const SHIPPED := "res://addons/synced_node/avatar/default_model.scn"
const TRIANGLES_MAX := 7500


## Returns what is wrong, or an empty string.
static func fault(generated_file: String) -> String:
	var shipped := _describe(SHIPPED)
	var generated := _describe(generated_file)
	if generated.triangles == 0 or generated.triangles > TRIANGLES_MAX:
		return "the model has %d triangles" % generated.triangles
	var is_same: bool = shipped.exact == generated.exact
	for index: int in shipped.points.size():
		is_same = is_same and shipped.points[index].is_equal_approx(generated.points[index])
	return "" if is_same else "the model is out of date: run scripts/build-avatar"


static func _describe(file: String) -> Dictionary:
	var model: Node = load(file).instantiate()
	var skeleton: Skeleton3D = model.get_child(0)
	var points := PackedVector3Array()
	var exact := [skeleton.get_concatenated_bone_names()]
	var triangles := 0
	for bone in skeleton.get_bone_count():
		points.append(skeleton.get_bone_rest(bone).origin)
	for part: MeshInstance3D in skeleton.get_children():
		for surface in part.mesh.get_surface_count():
			var arrays := part.mesh.surface_get_arrays(surface)
			triangles += arrays[Mesh.ARRAY_INDEX].size() / 3
			exact.append([arrays[Mesh.ARRAY_COLOR], arrays[Mesh.ARRAY_BONES]])
			for shape: Array in [arrays] + part.mesh.surface_get_blend_shape_arrays(surface):
				points.append_array(shape[Mesh.ARRAY_VERTEX])
	model.free()
	return {points = points, exact = exact + [points.size()], triangles = triangles}
