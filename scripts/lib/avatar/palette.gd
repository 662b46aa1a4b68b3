extends RefCounted
## The avatar's colors. Each has a finish, which is also its texture coordinate, so that one
## material renders cloth, plastic and light.

## A PAINTED color is multiplied by the player's color.
enum Finish { MATTE, GLOSSY, GLOWING, PAINTED }

const PAINT := {color = Color.WHITE, finish = Finish.PAINTED}
const SHADE := {color = Color("b4b4be"), finish = Finish.PAINTED}
const WOOL := {color = Color("ece7dd"), finish = Finish.MATTE}
const DENIM := {color = Color("39425c"), finish = Finish.MATTE}
const RUBBER := {color = Color("2b2e3b"), finish = Finish.MATTE}
const SHELL := {color = Color("ece9e4"), finish = Finish.GLOSSY}
const GLASS := {color = Color("141826"), finish = Finish.GLOSSY}
const LIGHT := {color = Color("607880"), finish = Finish.GLOWING}


static func material() -> StandardMaterial3D:
	var result := StandardMaterial3D.new()
	result.resource_scene_unique_id = "material"
	result.vertex_color_use_as_albedo = true
	result.vertex_color_is_srgb = true
	result.texture_filter = BaseMaterial3D.TEXTURE_FILTER_NEAREST
	result.roughness_texture = _by_finish("roughness", ["d8d8d8", "606060", "ffffff"])
	result.emission_enabled = true
	result.emission_texture = _by_finish("emission", ["000000", "000000", "c8f0f8"])
	return result


static func uv(swatch: Dictionary) -> Vector2:
	return Vector2((swatch.finish + 0.5) / Finish.PAINTED, 0.5)


static func _by_finish(id: String, colors: Array[String]) -> Texture2D:
	var texture := GradientTexture1D.new()
	texture.resource_scene_unique_id = id
	texture.width = colors.size()
	texture.gradient = Gradient.new()
	texture.gradient.resource_scene_unique_id = id + "_colors"
	texture.gradient.offsets = [0.0, 0.5, 1.0]
	texture.gradient.colors = colors.map(func(code: String) -> Color: return Color(code))
	return texture
