class_name PeersWorld
extends Node3D
## Bodies that move in circles, identically for every replication method. One player moves them, and
## the others observe.

const RADIUS := 0.5
const PERIOD_SEC := 2.0
## The angle between two bodies, in radians.
const STEP := 0.37
const TURN := 0.5

## The number of bodies. Set it before the scene is opened.
static var count := 1

var bodies: Array[PeersBody] = []
## The count of frames in which the bodies were moved.
var frames := 0
## The longest time between two such frames.
var pause_usec := 0.0

var _is_moving := false
var _moved_usec := 0.0


func _enter_tree() -> void:
	for number in count:
		var body := PeersBody.new()
		body.name = "Body%d" % number
		bodies.append(body)
		var properties: PackedStringArray = ["position", "rotation"]
		if number == middle():
			properties.append("stamp")
		body.add_child(sharer(properties))
		add_child(body)


## Creates the node that replicates these properties of its parent.
func sharer(_properties: PackedStringArray) -> Node:
	return null


static func middle() -> int:
	return count >> 1


## Returns the middle body, which also replicates the time of its last movement.
func stamped() -> PeersBody:
	return bodies[middle()]


func begin() -> void:
	frames = 0
	pause_usec = 0.0
	_moved_usec = now_usec()
	_is_moving = true


func rest() -> void:
	_is_moving = false


func is_seen() -> bool:
	return now_usec() - stamped().stamp < 1e6


func _process(_delta: float) -> void:
	if _is_moving:
		_move(now_usec())


## Moves every body to its position at a time, in microseconds since 1970.
func _move(usec: float) -> void:
	var angle := TAU * fposmod(usec * 1e-6, PERIOD_SEC) / PERIOD_SEC
	for body in bodies:
		body.position = Vector3(RADIUS * cos(angle), RADIUS * sin(angle), 0.0)
		body.rotation = Vector3(TURN * sin(angle), TURN * cos(angle), 0.0)
		angle += STEP
	stamped().stamp = int(usec)
	frames += 1
	pause_usec = maxf(pause_usec, usec - _moved_usec)
	_moved_usec = usec


static func now_usec() -> float:
	return Time.get_unix_time_from_system() * 1e6
