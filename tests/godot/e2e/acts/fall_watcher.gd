class_name FallWatcher
extends Node
## Measures how many consecutive physics ticks a flying body stood still at most, and its largest
## rotation in one tick.

## A body above this height counts as flying.
const GROUND := 2.0
## A body that moves less than this in a tick counts as standing still.
const STILL := 0.01

var longest_stop := 0
var widest_turn := 0.0

var _body: Node3D
var _last: Vector3
var _last_rotation: Quaternion
var _stop := 0


static func begin(player: Node, body: Node3D) -> void:
	var watcher := FallWatcher.new()
	watcher.name = "FallWatcher"
	watcher._body = body
	watcher._last = body.position
	watcher._last_rotation = body.quaternion
	player.add_child(watcher)


func _physics_process(_delta: float) -> void:
	var is_still := _body.position.y > GROUND and _body.position.distance_to(_last) < STILL
	_last = _body.position
	_stop = _stop + 1 if is_still else 0
	longest_stop = maxi(longest_stop, _stop)
	widest_turn = maxf(widest_turn, _last_rotation.angle_to(_body.quaternion))
	_last_rotation = _body.quaternion
