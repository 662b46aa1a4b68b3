extends Node
## Measures how far a hand is shown to move, and its longest standstill.

## A frame with a shorter step is a standstill, in meters.
const STEP_MIN := 2e-4

var hand: Node3D
var meters := 0.0
var seconds := 0.0
var standstill_max := 0.0
## The longest step of a frame, in meters.
var step_max := 0.0
var jumps := 0

var _standstill := 0.0
@onready var _last := hand.position
@onready var _last_usec := SyncedSession._get_ticks_usec()


func _ready() -> void:
	hand.get_node("SyncedNode").tracker_jumped.connect(func() -> void: jumps += 1)


func _process(_delta: float) -> void:
	var now := SyncedSession._get_ticks_usec()
	var elapsed := (now - _last_usec) / 1e6
	var step := hand.position.distance_to(_last)
	assert(hand.transform.is_finite())
	meters += step
	seconds += elapsed
	step_max = maxf(step_max, step)
	_standstill = _standstill + elapsed if step < STEP_MIN else 0.0
	standstill_max = maxf(standstill_max, _standstill)
	_last = hand.position
	_last_usec = now
