extends RefCounted
## Builds a skinned mesh from tubes, each of which is stretched over a list of rings.

const Palette := preload("palette.gd")
const MILLIMETER := 0.001

## Parts are described for the left side. With "Right", they are mirrored.
var side := "Left"

var _skeleton: Skeleton3D
var _painted := SurfaceTool.new()
var _plain := SurfaceTool.new()


func _init(skeleton: Skeleton3D) -> void:
	_skeleton = skeleton
	_painted.begin(Mesh.PRIMITIVE_TRIANGLES)
	_plain.begin(Mesh.PRIMITIVE_TRIANGLES)


## Returns a point of a superellipse: a circle if [param power] is 2, and squarer above.
static func outline(angle: float, power: float) -> Vector2:
	var way := Vector2.from_angle(angle)
	return way / pow(pow(absf(way.x), power) + pow(absf(way.y), power), 1.0 / power)


## Returns the global rest of a bone on the left side.
func rest(joint: String) -> Transform3D:
	return _skeleton.get_bone_global_rest(_skeleton.find_bone("Left" + joint))


## Adds a tube along the Y axis of [param frame]. Lengths are in millimeters.
## A ring is [y, radius along X, radius along Z, shift along Z], and optionally the palette's color
## from there on. [param bones] holds the first bone's name, and then for each further bone
## [name, y of its joint, half the length over which it takes over].
func tube(frame: Transform3D, corners: int, power: float, bones: Array, rings: Array) -> void:
	if side == "Right":
		# Flipping the tube's own X axis as well keeps its triangles facing outward.
		frame = Transform3D.FLIP_X * frame * Transform3D.FLIP_X
	var grid := rings.map(_points.bind(corners, power))
	var swatch := {}
	for band in rings.size() - 1:
		if rings[band].size() > 4:
			swatch = rings[band][4]
		var surface := _painted if swatch.finish == Palette.Finish.PAINTED else _plain
		surface.set_color(swatch.color)
		surface.set_uv(Palette.uv(swatch))
		var steps: Array[Vector2i] = []
		if rings[band][1] > 0:
			steps.append_array([Vector2i(0, 0), Vector2i(1, 0), Vector2i(1, 1)])
		if rings[band + 1][1] > 0:
			steps.append_array([Vector2i(0, 0), Vector2i(1, 1), Vector2i(0, 1)])
		for first in corners:
			for step in steps:
				var ring := band + step.y
				var corner := (first + step.x) % corners
				_weigh(surface, bones, rings[ring][0])
				surface.set_normal(frame.basis * _normal(grid, ring, corner))
				surface.add_vertex(frame * (grid[ring][corner] * MILLIMETER))


## The first surface is left without a material, so that SyncedAvatar gives it the player's color.
func commit(material: Material) -> ArrayMesh:
	_painted.index()
	_plain.index()
	_plain.set_material(material)
	return _plain.commit(_painted.commit())


func _points(ring: Array, corners: int, power: float) -> PackedVector3Array:
	var points := PackedVector3Array()
	for corner in corners:
		var point := outline(TAU * corner / corners, power)
		points.append(Vector3(point.x * ring[1], ring[0], point.y * ring[2] + ring[3]))
	return points


func _normal(grid: Array, ring: int, corner: int) -> Vector3:
	var points: PackedVector3Array = grid[ring]
	var around := points[(corner + 1) % points.size()] - points[corner - 1]
	if around.is_zero_approx():
		return Vector3.DOWN if ring == 0 else Vector3.UP
	var along: Vector3 = grid[mini(ring + 1, grid.size() - 1)][corner]
	along -= grid[maxi(ring - 1, 0)][corner]
	return along.cross(around).normalized()


func _weigh(surface: SurfaceTool, bones: Array, y: float) -> void:
	var pair := [bones[0], bones[0]]
	var share := 1.0
	for joint: Array in bones.slice(1):
		if y > joint[1] - joint[2]:
			pair = [joint[0], pair[0]]
			share = smoothstep(joint[1] - joint[2], joint[1] + joint[2], y)
	surface.set_bones([_find(pair[0]), _find(pair[1]), 0, 0])
	surface.set_weights([share, 1.0 - share, 0.0, 0.0])


func _find(joint: String) -> int:
	return maxi(_skeleton.find_bone(joint), _skeleton.find_bone(side + joint))
