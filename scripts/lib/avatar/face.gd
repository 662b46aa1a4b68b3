extends RefCounted
## The eyes, brows and mouth on the visor. A blend shape is the same face with one expression.
## Lengths are in millimeters from between the eyes.

const Figure := preload("figure.gd")
const Loft := preload("loft.gd")
const Palette := preload("palette.gd")

## Names from the Unified Expressions standard, which XRFaceModifier3D recognizes.
const SHAPES: Array[String] = ["JawOpen", "LipPucker"]
const SHAPES_PER_SIDE: Array[String] = [
	"EyeClosed", "EyeWide", "EyeLookIn", "EyeLookOut", "EyeLookUp", "EyeLookDown",
	"BrowDown", "BrowInnerUp", "BrowOuterUp", "MouthSmile", "MouthFrown",
]
const SIDES := {"Left": 1.0, "Right": -1.0}
## The gap between layers. Blend shapes move in straight lines, which must clear the curved visor.
const LAYER := 1.2

var _shape := ""
var _head: int
var _surface := SurfaceTool.new()
var _vertices := 0


func _init(skeleton: Skeleton3D) -> void:
	_head = skeleton.find_bone("Head")


func build(material: Material) -> ArrayMesh:
	var mesh := ArrayMesh.new()
	mesh.blend_shape_mode = Mesh.BLEND_SHAPE_MODE_NORMALIZED
	var names := SHAPES.duplicate()
	for shape in SHAPES_PER_SIDE:
		names.append_array([shape + "Left", shape + "Right"])
	var shapes: Array[Array] = []
	for name: String in names:
		mesh.add_blend_shape(name)
		var arrays := _draw(name).slice(0, Mesh.ARRAY_COLOR)
		arrays.resize(Mesh.ARRAY_MAX)
		shapes.append(arrays)
	mesh.add_surface_from_arrays(Mesh.PRIMITIVE_TRIANGLES, _draw(""), shapes)
	mesh.surface_set_material(0, material)
	return mesh


func _draw(shape: String) -> Array:
	_shape = shape
	_vertices = 0
	_surface.begin(Mesh.PRIMITIVE_TRIANGLES)
	_surface.set_normal(Vector3.BACK)
	_surface.set_tangent(Plane(Vector3.RIGHT, 1.0))
	_surface.set_bones([_head, 0, 0, 0])
	_surface.set_weights([1.0, 0.0, 0.0, 0.0])
	for side: String in SIDES:
		_patch(Palette.LIGHT, 1, 24, _eye.bind(side))
		_patch(Palette.GLASS, 2, 16, _pupil.bind(side))
		_patch(Palette.LIGHT, 3, 8, _glint.bind(side))
		_patch(Palette.LIGHT, 1, 12, _brow.bind(side))
	_patch(Palette.LIGHT, 1, 24, _mouth)
	return _surface.commit_to_arrays()


## Adds a disk, whose rim [param place] maps to the face. It is filled with upright strips, so that
## it can be bent into a crescent.
func _patch(swatch: Dictionary, layer: int, corners: int, place: Callable) -> void:
	_surface.set_color(swatch.color)
	_surface.set_uv(Palette.uv(swatch))
	for corner in corners:
		var point: Vector2 = place.call(Loft.outline(TAU * corner / corners, 2.2))
		_surface.add_vertex(Figure.on_visor(point, (layer + 1) * LAYER))
	for top in range(1, corners >> 1):
		var bottom := corners - top
		for corner: int in [top, (bottom + 1) % corners, bottom, top, bottom, top + 1]:
			_surface.add_index(_vertices + corner)
	_vertices += corners


func _weight(shape: String) -> float:
	return float(shape == _shape)


func _gaze(side: String) -> Vector2:
	var outward := _weight("EyeLookOut" + side) - _weight("EyeLookIn" + side)
	var upward := _weight("EyeLookUp" + side) - _weight("EyeLookDown" + side)
	return Vector2(outward * SIDES[side], upward)


func _eye_center(side: String) -> Vector2:
	return Vector2(45 * SIDES[side], 2) + _gaze(side) * 6


func _eye(rim: Vector2, side: String) -> Vector2:
	var open := rim * Vector2(22, 26) * (1.0 + 0.16 * _weight("EyeWide" + side))
	var closed := Vector2(rim.x * 23, rim.y * 3 + rim.x * rim.x * 7 - 10)
	return _eye_center(side) + open.lerp(closed, _weight("EyeClosed" + side))


func _pupil(rim: Vector2, side: String) -> Vector2:
	var open := rim * Vector2(14, 17.5) + Vector2(-2 * SIDES[side], 0) + _gaze(side) * 7
	return _eye_center(side) + open.lerp(Vector2(open.x, -9), _weight("EyeClosed" + side))


func _glint(rim: Vector2, side: String) -> Vector2:
	return _pupil(rim * Vector2(0.3, 0.25) + Vector2(0.33, 0.4), side)


func _brow(rim: Vector2, side: String) -> Vector2:
	var outer: float = 0.5 + 0.5 * rim.x * SIDES[side]
	var height := 46 + rim.y * 3 - rim.x * rim.x * 3 - outer * 3
	height += 11 * lerpf(_weight("BrowInnerUp" + side), _weight("BrowOuterUp" + side), outer)
	height -= lerpf(13, 2, outer) * _weight("BrowDown" + side)
	return Vector2(46 * SIDES[side] + rim.x * 17, height)


func _mouth(rim: Vector2) -> Vector2:
	var side := "Left" if rim.x > 0 else "Right"
	var smile := _weight("MouthSmile" + side)
	var pucker := _weight("LipPucker")
	var curve := 8 + 9 * smile - 16 * _weight("MouthFrown" + side) - 8 * pucker
	var opening := 3.2 + 6 * pucker + (19 if rim.y < 0 else 6) * _weight("JawOpen")
	var width := 26 + 9 * smile - 16 * pucker
	return Vector2(rim.x * width, rim.y * opening + rim.x * rim.x * curve - 53)
