class_name Yard
extends Node3D
## The yard in front of the room, where the tower stands.

const ROOM_HALF_WIDTH := 3.6
const ROOM_FRONT := 3.0
const HALF_WIDTH := 7.0
const BACK := -2.7
const FRONT := 15.5


## Returns the nearest position inside the walkable area.
static func inside(place: Vector3) -> Vector3:
	var half_width := HALF_WIDTH if place.z > ROOM_FRONT else ROOM_HALF_WIDTH
	return place.clamp(Vector3(-half_width, 0.0, BACK), Vector3(half_width, 0.0, FRONT))
