class_name CratesPlayer
extends Node
## Pushes towers over with a hand and throws a ball at others, randomly from a seed.

## Speeds in meters per second.
const STROKE_SPEED := 3.0
const TRAVEL_SPEED := 6.0
const THROW_SPEED := 14.0
## How far from a tower's middle a stroke begins and ends.
const REACH := 1.4
## The number of towers that a player pushes by hand before it starts to throw.
const STROKES_BEFORE_THROWS := 3

var _crates: Crates
var _number: int
var _random := RandomNumberGenerator.new()
var _strokes := 0
var _seconds_left := 0.0
## The hand's next waypoints, as positions and speeds.
var _path: Array[Array] = []


static func begin(player: Node, crates: Crates, number: int, chance: int) -> void:
	var act := CratesPlayer.new()
	act.name = "CratesPlayer"
	act._crates = crates
	act._number = number
	act._random.seed = hash([chance, number])
	player.add_child(act)


func play(seconds: float) -> void:
	_seconds_left = seconds


func is_done() -> bool:
	return _seconds_left <= 0.0 and _path.is_empty()


func _physics_process(delta: float) -> void:
	_seconds_left -= delta
	if _path.is_empty() and _seconds_left > 0.0:
		_plan_stroke(_next_tower())
		_strokes += 1
		if _strokes > STROKES_BEFORE_THROWS:
			_throw_at(_next_tower())
	if not _path.is_empty():
		_move(delta)


func _move(delta: float) -> void:
	var hand := _crates.hands[_number]
	hand.position = hand.position.move_toward(_path[0][0], _path[0][1] * delta)
	if hand.position == _path[0][0]:
		_path.pop_front()


## Plans a stroke through the upper half of a tower, and back up above all towers.
func _plan_stroke(foot: Vector3) -> void:
	var height := Vector3.UP * _random.randf_range(0.5, 0.9) * Crates.CRATES_A_TOWER
	var half := Vector3.RIGHT.rotated(Vector3.UP, _random.randf_range(0.0, TAU)) * REACH
	var above := Vector3.UP * Crates.HANDS_HEIGHT
	_path = [
		[foot - half + above, TRAVEL_SPEED],
		[foot - half + height, TRAVEL_SPEED],
		[foot + half + height, STROKE_SPEED],
		[foot + half + above, TRAVEL_SPEED],
	]


## Aims at the upper half of a tower. Another tower may be in the way.
func _throw_at(foot: Vector3) -> void:
	var from := Crates.beside(_number) + Vector3.UP * 4.0
	var way := foot + Vector3.UP * 6.0 - from
	var seconds := way.length() / THROW_SPEED
	_crates.throw(_crates.balls[_number], from, way / seconds + Vector3.UP * 9.8 * seconds / 2.0)


## Each player starts with different towers.
func _next_tower() -> Vector3:
	if _strokes < STROKES_BEFORE_THROWS:
		return Crates.foot_of(_number + Crates.PLAYERS * 2 * _strokes)
	return Crates.foot_of(_random.randi_range(0, Crates.TOWERS_A_SIDE ** 2 - 1))
