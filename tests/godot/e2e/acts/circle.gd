class_name Circle
extends RefCounted
## Generates the trace of a hand that moves in a circle once per second and rotates with it, like a
## stone in a sling.

const CENTRE := Vector3(0.5, 1.2, 0.0)
const RADIUS := 0.3
const RADIANS_PER_SEC := TAU
const SAMPLES := 1000


## The grip is closed during the first half of each revolution.
static func write_trace(path: String) -> void:
	var file := FileAccess.open(path, FileAccess.WRITE)
	for number in SAMPLES:
		var angle := TAU * number / SAMPLES
		var arm := Vector3(cos(angle), sin(angle), 0.0)
		var place := CENTRE + RADIUS * arm
		var turn := Quaternion(Vector3.BACK, angle)
		var speed := RADIANS_PER_SEC * Vector3.BACK.cross(RADIUS * arm)
		var numbers: Array = [number * 1000, place.x, place.y, place.z, turn.x, turn.y, turn.z, turn.w,
				speed.x, speed.y, speed.z, 0, 0, RADIANS_PER_SEC, 0, 0, 1 if angle < PI else 0, 0, 0]
		file.store_line(" ".join(numbers.map(func(part: Variant) -> String: return str(part))))


## The velocity of a held body at a position.
static func velocity_at(place: Vector3) -> Vector3:
	return RADIANS_PER_SEC * Vector3.BACK.cross(place - CENTRE)
