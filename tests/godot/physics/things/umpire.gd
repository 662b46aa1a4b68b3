class_name Umpire
extends RefCounted
## Judges one point on a [Court] by what this screen shows. Distances are in meters.

## A ball is out when it is this far behind a player, or this low.
const OUT_BEHIND := 1.0
const OUT_HEIGHT := 0.3
## A ball that turns upward within this distance of the table has bounced on it.
const NEAR_TABLE := 0.15

## The bounces on alternating halves before the first fault. They determine who wins the point.
var good_flights := 0
## The side of the last bounce, or 0.
var bounced_on := 0
## The most by which a tick's movement exceeded what the ball's speed explains.
var jump := 0.0
## The farthest that the ball was behind the opponent's hand before it came back or stopped there.
var past_hand := 0.0

var _court: Court
var _before: BallPath
var _is_decided := false
var _farthest := 0.0


func _init(court: Court) -> void:
	_court = court
	_before = court.path()


func watch(now: BallPath, delta: float) -> void:
	if not _is_out(now) or not _is_out(_before):
		var explained := maxf(now.velocity.length(), _before.velocity.length()) * delta
		jump = maxf(jump, now.position.distance_to(_before.position) - explained)
	if _has_bounced(now):
		bounced_on = int(signf(now.position.x))
		_is_decided = _is_decided or (bounced_on == _court.server) != (good_flights % 2 == 1)
		good_flights += int(not _is_decided)
	_is_decided = _is_decided or _is_out(now)
	var behind := -_court.own_side * now.position.x - _court.baseline
	_farthest = maxf(_farthest, behind)
	if behind < _farthest or now.position == _before.position:
		past_hand = _farthest
	_before = now


func _is_out(path: BallPath) -> bool:
	return absf(path.position.x) > _court.baseline + OUT_BEHIND or path.position.y < OUT_HEIGHT


func _has_bounced(now: BallPath) -> bool:
	var top := AABB(Court.HALF * Vector3(-1.0, 1.0, -0.5), Court.HALF * Vector3(2.0, 0.0, 1.0))
	return _before.velocity.y < 0.0 and now.velocity.y > 0.0 and top.grow(NEAR_TABLE).has_point(now.position)
