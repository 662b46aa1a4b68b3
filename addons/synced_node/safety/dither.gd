extends RefCounted
## Copies of materials that draw only a fraction of their pixels. Unlike blending, this needs no
## sorting, and does not reveal the inside of a model.

## A distance fade over this many meters is the same for everything that is near.
const RANGE := 10000.0
const UNIFORM := "uniform float synced_opacity = 1.0;"
## The noise is that of the engine's distance fade, so that all materials omit the same pixels.
const DISCARD := "if (synced_opacity < fract(52.9829189 * fract(dot(FRAGCOORD.xy, vec2(0.06711056, 0.00583715))))) { discard; }"
## The engine's own limit.
const INCLUDE_DEPTH_MAX := 25
## The metadata in which a material or a shader keeps its last copy, so that the engine does not
## free the compiled shader between two fades.
const KEPT := &"_synced_dither"

## Resembles what the engine draws for a surface without a material.
static var _plain: StandardMaterial3D

var _copies: Dictionary[Material, Material] = {}


## Returns the copy of a material, or of the default one for null.
func get_copy(material: Material) -> Material:
	if material == null:
		material = _get_plain()
	if material in _copies:
		return _copies[material]
	# Otherwise each copy would inherit the one before it. The variable keeps that alive meanwhile.
	var _previous: Variant = material.get_meta(KEPT, false)
	material.remove_meta(KEPT)
	var copy: Material = material.duplicate()
	if copy is BaseMaterial3D:
		copy.distance_fade_mode = BaseMaterial3D.DISTANCE_FADE_PIXEL_DITHER
	elif copy is ShaderMaterial and copy.shader != null:
		copy.shader = _patch(copy.shader)
	if material.next_pass != null:
		copy.next_pass = get_copy(material.next_pass)
	copy.get_rid()  # Makes the copy take its shader.
	material.set_meta(KEPT, copy)
	_copies[material] = copy
	return copy


func set_opacity(opacity: float) -> void:
	for material in _copies:
		var copy := _copies[material]
		if copy is BaseMaterial3D:
			copy.distance_fade_min_distance = -opacity * RANGE
			copy.distance_fade_max_distance = (1.0 - opacity) * RANGE
		elif copy is ShaderMaterial:
			copy.set_shader_parameter(&"synced_opacity", smoothstep(0.0, 1.0, opacity))


static func _get_plain() -> Material:
	if _plain == null:
		_plain = StandardMaterial3D.new()
		_plain.albedo_color = Color(0.8, 0.8, 0.8)
	return _plain


static func _patch(shader: Shader) -> Shader:
	if shader.has_meta(KEPT):
		return shader.get_meta(KEPT)
	var code := _expand(shader.code, shader.resource_path, 0)
	var fragment := RegEx.create_from_string(r"void\s+fragment\s*\(\s*\)\s*\{")
	if fragment.search(code) == null:
		code += "\nvoid fragment() {}"
	var patched := Shader.new()
	patched.code = fragment.sub(code, UNIFORM + "$0" + DISCARD, true)
	for uniform: Dictionary in shader.get_shader_uniform_list():
		patched.set_default_texture_parameter(uniform.name, shader.get_default_texture_parameter(uniform.name))
	shader.set_meta(KEPT, patched)
	return patched


## Removes the comments and inserts the included files, one of which may have the fragment function.
static func _expand(code: String, path: String, depth: int) -> String:
	code = RegEx.create_from_string(r'("[^"\n]*")|//.*|/\*[\s\S]*?\*/').sub(code, "$1", true)
	for found in RegEx.create_from_string(r'#include\s*"([^"]+)"').search_all(code):
		var local_path := found.get_string(1)
		if local_path.is_relative_path():
			local_path = path.get_base_dir().path_join(local_path).simplify_path()
		if depth == INCLUDE_DEPTH_MAX or not ResourceLoader.exists(local_path, "ShaderInclude"):
			continue
		var include: ShaderInclude = load(local_path)
		# The engine includes each file only once.
		var guard := "SYNCED_%d" % include.resource_path.hash()
		var inner := _expand(include.code, include.resource_path, depth + 1)
		code = code.replace(found.get_string(), "#ifndef %s\n#define %s\n%s\n#endif" % [guard, guard, inner])
	return code
