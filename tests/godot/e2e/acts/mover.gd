class_name Mover
extends Node
## Moves things along a line for some seconds, and records the first one's position in each frame.

const METERS_PER_SEC := Vector3(1.0, 0.0, 0.0)

var is_done := false
var positions := PackedVector3Array()

var _things: Array[Node3D]
var _seconds_left: float
var _moved_usec := SyncedSession._get_ticks_usec()


static func begin(player: Node, things: Array[Node3D], seconds: float) -> void:
	var mover := Mover.new()
	mover.name = "Mover"
	mover._things = things
	mover._seconds_left = seconds
	player.add_child(mover)


## Uses the system clock, because Godot's `delta` lags behind when frame times vary.
func _process(_delta: float) -> void:
	var now := SyncedSession._get_ticks_usec()
	var delta := (now - _moved_usec) / 1e6
	_moved_usec = now
	_seconds_left -= delta
	if _seconds_left < 0.0:
		is_done = true
		set_process(false)
		return
	for thing in _things:
		thing.position += METERS_PER_SEC * delta
	positions.append(_things[0].position)
