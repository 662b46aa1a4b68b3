class_name CourtBot
extends RefCounted
## Plays one point at one side of a [Court]. It knows only the ball that its own screen shows.

const HAND_METERS_PER_SEC := 8.0
## How far the hand moves from its home, and how near it must be for a scripted hit or a catch.
const ARM := 0.9
const GRASP := 0.15
const HOLD_SEC := 0.2
const SWING_SEC := 0.1
const SPIN_RADIANS_PER_SEC := 30.0

## The opponent's returns that bounced on this half and came within reach, or the balls caught.
var counted := 0

var _court: Court
var _side: int
var _hand: Node3D
var _random := RandomNumberGenerator.new()
## The number of the next flight toward this side. The serve is 0.
var _flight: int
var _is_expecting := false
var _hold_sec := 0.0
var _swing_velocity := Vector3.ZERO
var _target: Vector3


func _init(court: Court, side: int, point: int) -> void:
	_court = court
	_side = side
	_flight = int(side == court.server)
	_random.seed = hash([point, side])
	_hand = court.hands[side]
	_hand.transform = Transform3D(Basis.looking_at(Vector3.LEFT * side), court.home(side))


func serve() -> void:
	_choose_target()
	_strike()


func play(path: BallPath, bounced_on: int, delta: float) -> void:
	if _hold_sec > 0.0:
		_keep_holding(delta)
		return
	if path.velocity.x * _side < 1.0:
		return
	if not _is_expecting and path.position.x * _side < _court.baseline / 2.0:
		_is_expecting = true
		_choose_target()
	if not _is_expecting and path.position.distance_to(_hand.position) < 2.0 * GRASP:
		# Without continuous collision detection, the impact comes a tick later.
		_hand.position += _swing_velocity * delta
	if not _is_expecting or _flight > Court.RETURNS:
		return
	var seconds := path.seconds_to(_side * _court.baseline)
	var arrival := path.after(seconds)
	var is_in_reach := arrival.position.distance_to(_court.home(_side)) < ARM
	if _flight == Court.RETURNS:
		_move(_court.home(_side) + Vector3.BACK * ARM, delta)
	elif is_in_reach:
		_move(_swing(arrival, seconds - delta) if _court.game == Court.Game.PADDLE else arrival.position, delta)
	if seconds < delta:
		_meet(path.distance_to(_hand.position, delta) < GRASP, is_in_reach and bounced_on == _side)


func _meet(is_at_hand: bool, is_good: bool) -> void:
	if _court.game != Court.Game.CATCH:
		counted += int(is_good and _flight > 0)
	if is_at_hand and _court.game == Court.Game.SPIN:
		_strike()
	elif is_at_hand and _court.game == Court.Game.CATCH:
		_court.hold()
		_hold_sec = HOLD_SEC
	_is_expecting = false
	_flight += 2


func _keep_holding(delta: float) -> void:
	_hold_sec -= delta
	if _hold_sec <= 0.0 and _court.is_held():
		counted += 1
		if _flight <= Court.THROWS:
			_strike()


func _move(to: Vector3, delta: float) -> void:
	_hand.position = _hand.position.move_toward(to, HAND_METERS_PER_SEC * delta)


## Turns the paddle so that the ball rebounds to the target. Returns where the paddle must be
## [param seconds] before the impact.
func _swing(arrival: BallPath, seconds: float) -> Vector3:
	var change := _launch(arrival.position) - arrival.velocity
	_hand.basis = Basis.looking_at(change)
	_swing_velocity = arrival.velocity.project(change) + change / (1.0 + BallPath.BOUNCE)
	return arrival.position - _swing_velocity * minf(seconds, SWING_SEC)


func _choose_target() -> void:
	_target = _court.home(-_side) if _court.game == Court.Game.CATCH else Vector3(-_side * 0.6, BallPath.HEIGHT, 0.0)
	_target.z = _random.randf_range(-0.2, 0.2)


func _launch(from: Vector3) -> Vector3:
	return BallPath.launch(_target - from, absf(_target.x - from.x) / _court.speed, _court.ball.linear_damp)


func _strike() -> void:
	var axis := Vector3(0.0, _random.randf_range(-1.0, 1.0), _side).normalized()
	_court.strike(_launch(_court.ball.position), axis * SPIN_RADIANS_PER_SEC * float(_court.game == Court.Game.SPIN))
