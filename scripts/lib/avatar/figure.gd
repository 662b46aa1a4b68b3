extends "palette.gd"
## The body: a robot in a hoodie, jeans and sneakers. Loft.tube() explains the tables.

const Bones := preload("bones.gd")
const Loft := preload("loft.gd")

## The axes of tubes that run forward, where Z points down, and to the left.
const FORWARD := Basis(Vector3.RIGHT, Vector3.BACK, Vector3.DOWN)
const SIDEWAYS := Basis(Vector3.FORWARD, Vector3.RIGHT, Vector3.DOWN)
const HEAD_CENTER := Vector3(0, 1.6, 0.005)
const HEAD_POWER := 2.6
## The visor is a paraboloid: the distance of its apex from the head's center, how far its rim lies
## behind that, its radii, and how far it is lowered. All are in millimeters.
const VISOR_APEX := 126.0
const VISOR_DEPTH := 26.0
const VISOR_RADII := Vector2(108, 83)
const VISOR_DROP := 9.0

var _loft: Loft


func _init(skeleton: Skeleton3D) -> void:
	_loft = Loft.new(skeleton)


func build(plain: Material) -> ArrayMesh:
	_head()
	_torso()
	for side: String in ["Left", "Right"]:
		_loft.side = side
		_ear()
		_drawstring()
		_arm()
		_palm()
		for finger: String in Bones.FINGERS:
			_finger(finger)
		_leg()
		_shoe()
	return _loft.commit(plain)


## Returns the global position of a point on the visor, given in millimeters from between the eyes.
static func on_visor(point: Vector2, lift: float) -> Vector3:
	var unit := (point + Vector2(0, VISOR_DROP)) / VISOR_RADII
	var share := unit.length() / Loft.outline(unit.angle(), HEAD_POWER).length()
	return HEAD_CENTER + Vector3(point.x, point.y, _visor_ring(share)[0] + lift) * Loft.MILLIMETER


static func _visor_ring(share: float) -> Array:
	var radii := VISOR_RADII * share
	return [VISOR_APEX - VISOR_DEPTH * share * share, radii.x, radii.y, VISOR_DROP, GLASS]


func _head() -> void:
	_loft.tube(Transform3D(FORWARD, HEAD_CENTER), 40, HEAD_POWER, ["Head"], [
		[-130, 0, 0, -8, SHELL],
		[-123, 45, 41, -8],
		[-102, 85, 77, -8],
		[-68, 116, 106, -7],
		[-26, 133, 121, -5, PAINT],
		[10, 137, 124, -3, SHELL],
		[48, 134, 119, -1],
		[80, 125, 106, 3],
		[98, 115, 92, 7, SHADE],
	] + [1.0, 0.75, 0.4, 0.0].map(_visor_ring))


func _ear() -> void:
	_loft.tube(Transform3D(SIDEWAYS, HEAD_CENTER + Vector3(0, 0, -0.008)), 20, 2.0, ["Head"], [
		[124, 50, 50, 4, PAINT],
		[148, 48, 48, 4],
		[158, 39, 39, 4],
		[160, 26, 26, 4, RUBBER],
		[161, 0, 0, 4],
	])


func _torso() -> void:
	var spine := ["Hips", ["Spine", 1040, 60], ["Chest", 1160, 60], ["UpperChest", 1280, 60]]
	_loft.tube(Transform3D.IDENTITY, 24, 2.4, spine, [
		[800, 0, 0, -10, DENIM],
		[818, 85, 58, -12],
		[860, 140, 88, -10],
		[897, 160, 99, -3, SHADE],
		[895, 173, 108, -2],
		[932, 172, 109, -2, PAINT],
		[952, 177, 118, 0],
		[1000, 172, 119, 2],
		[1060, 165, 117, 4],
		[1130, 161, 116, 4],
		[1185, 163, 117, 4, SHADE],
		[1210, 165, 118, 4, WOOL],
		[1262, 170, 117, 3, PAINT],
		[1330, 178, 105, 0],
		[1380, 184, 82, -3],
		[1408, 176, 56, -4],
		[1432, 100, 46, -8],
		[1440, 0, 0, -8],
	])
	var hood := Transform3D(Basis(Vector3.RIGHT, 0.3), Vector3(0, 1.44, -0.012))
	_loft.tube(hood, 20, 2.0, ["UpperChest"], [
		[-150, 0, 0, -50, SHADE],
		[-125, 55, 45, -52],
		[-60, 92, 84, -38],
		[-20, 108, 112, -14],
		[8, 105, 108, -7],
		[26, 86, 88, -2],
		[22, 60, 62, 4, RUBBER],
		[18, 0, 0, 6],
	])
	_loft.tube(Transform3D.IDENTITY, 12, 2.0, ["Neck", ["Head", 1490, 20]], [
		[1415, 0, 0, 0, RUBBER],
		[1435, 42, 42, 0],
		[1465, 44, 44, 0],
		[1510, 52, 52, 0],
	])


func _drawstring() -> void:
	_loft.tube(Transform3D(Basis.IDENTITY, Vector3(0.032, 0, 0)), 6, 2.0, ["UpperChest"], [
		[1282, 0, 0, 119, WOOL],
		[1288, 6, 5, 118],
		[1335, 4, 4, 107],
		[1398, 4, 4, 82],
	])


func _arm() -> void:
	_loft.tube(_loft.rest("UpperArm"), 16, 2.0, ["UpperArm", ["LowerArm", 280, 50]], [
		[-46, 0, 0, 12, PAINT],
		[-41, 28, 26, 10],
		[-23, 51, 46, 7],
		[6, 63, 57, 4],
		[48, 65, 60, 1],
		[112, 60, 58, 0, WOOL],
		[160, 57, 56, 0, SHADE],
		[184, 56, 55, 0, PAINT],
		[232, 53, 53, 0],
		[264, 53, 53, 0],
		[296, 53, 53, 0],
		[330, 52, 52, 0],
		[455, 46, 46, 0],
		[482, 36, 36, 0, SHADE],
		[518, 33, 33, 0],
		[521, 28, 28, 0, RUBBER],
		[518, 0, 0, 0],
	])


func _palm() -> void:
	_loft.tube(_loft.rest("Hand"), 16, 2.6, ["Hand"], [
		[-30, 0, 0, 0, RUBBER],
		[-18, 22, 20, 0],
		[2, 25, 20, 0, SHELL],
		[10, 32, 21, 0],
		[36, 41, 20, 1],
		[70, 46, 17, 1],
		[90, 45, 15, 0],
		[101, 33, 11, 0],
		[105, 0, 0, 0],
	])


func _finger(finger: String) -> void:
	var names := Bones.of_finger(finger)
	var lengths: Array = Bones.FINGERS[finger][1]
	var second: float = lengths[0] / Loft.MILLIMETER
	var third: float = second + lengths[1] / Loft.MILLIMETER
	var tip: float = third + lengths[2] / Loft.MILLIMETER
	var radius: float = {Thumb = 12.5, Little = 9.8}.get(finger, 10.8)
	var root := 1.5 if finger == "Thumb" else 1.12
	var ring := func(y: float, size: float, swatch: Dictionary) -> Array:
		return [y, radius * size, radius * size, 0, swatch]
	var bones := [names[0], [names[1], second, 9], [names[2], third, 8]]
	_loft.tube(_loft.rest(names[0]), 10, 2.0, bones, [
		ring.call(-radius * root, 0.0, SHELL),
		ring.call(-radius * root * 0.65, root * 0.78, SHELL),
		ring.call(3, root, SHELL),
		ring.call(second - 9, 1.03, SHELL),
		ring.call(second, 1.08, SHELL),
		ring.call(second + 9, 0.98, SHELL),
		ring.call(third - 4, 0.98, SHELL),
		ring.call(third + 5, 0.96, PAINT),
		ring.call(tip - 8, 0.88, PAINT),
		ring.call(tip - 2.5, 0.58, PAINT),
		ring.call(tip, 0.0, PAINT),
	])


func _leg() -> void:
	_loft.tube(_loft.rest("UpperLeg"), 14, 2.0, ["UpperLeg", ["LowerLeg", 400, 64]], [
		[-78, 0, 0, 0, DENIM],
		[-55, 54, 62, 0],
		[0, 78, 90, 0],
		[90, 82, 90, 0],
		[336, 66, 69, 0],
		[380, 64, 69, 2],
		[420, 63, 68, 2],
		[464, 61, 64, 0],
		[560, 60, 64, -3],
		[712, 52, 54, 0],
		[738, 41, 43, 0, WOOL],
		[810, 35, 37, 0],
	])


func _shoe() -> void:
	var floor_below := Transform3D(FORWARD, Bones.JOINTS.Foot * Vector3(1, 0, 1))
	var bones := ["Foot", ["Toes", 120, 30]]
	_loft.tube(floor_below, 12, 2.8, bones, [
		[-68, 0, 0, -55, SHADE],
		[-60, 35, 46, -60],
		[-28, 51, 54, -62, PAINT],
		[36, 53, 55, -63],
		[85, 56, 41, -48],
		[132, 56, 33, -41, WOOL],
		[172, 44, 27, -36],
		[192, 0, 0, -28],
	])
	_loft.tube(floor_below, 8, 8.0, bones, [
		[-75, 0, 0, -15, WOOL],
		[-67, 36, 16, -15],
		[-30, 55, 16, -16],
		[90, 61, 14, -14],
		[145, 59, 14, -14],
		[186, 40, 13, -16],
		[199, 0, 0, -18],
	])
