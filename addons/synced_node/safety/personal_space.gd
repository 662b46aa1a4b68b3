extends RefCounted
## The space around this player's head and torso. Fades out the avatars that enter it.

const Body := preload("../avatar/body.gd")
const Fade := preload("fade.gd")
## Hands may come closer than bodies, so that players can shake hands and pass things.
const HAND_FRACTION := 0.5
## An intruder must retreat this much farther, so that nobody flickers at the boundary.
const RETREAT_FACTOR := 1.15
## Avatars that are not fading take turns, which also spreads the cost of a crowd's fades.
const FRAMES_PER_CHECK := 4
## A few avatars share a turn, so that a small group leaves most frames without any work.
const PLAYERS_PER_TURN := 4
const ALL_TURNS := (1 << FRAMES_PER_CHECK) - 1
## The following sizes are in meters, at a world scale of 1.
const HEAD_RADIUS := 0.15
const BODY_HEIGHT := 1.6
const TORSO_HEIGHT := 0.7
## How far the hips are behind the eyes of a player who looks ahead, and straight down. The latter
## probably leans over something, for which the others may reach.
const HIPS_BEHIND := 0.1
const HIPS_BEHIND_LEANING := 0.45
## A controller that is farther from the head has been put down, and the arm only points at it.
const REACH := 1.2
const ARM_LENGTH := 0.8
## The wrist of a hand that holds a controller is within this distance of it.
const WRIST_GAP := 0.12

## The space of the [SyncedAvatar] in the tree, if any, for hands that are not part of an avatar.
static var current: RefCounted

var _fades: Dictionary[int, Fade] = {}
## The players whose avatars are fully in or out.
var _settled: Dictionary[int, bool] = {}
var _turn := 0
## A bit for each turn in which an avatar is checked.
var _due_turns := ALL_TURNS
var _own: Body
var _unscaled_radius := 0.0
## Whether the members below are those of this frame.
var _is_placed := false
## Whether [method hides_hand] was called since the last update.
var _has_hands := false
## The remaining members are in global coordinates.
var _radius := 0.0
var _scale := 1.0
var _eyes := Vector3.ZERO
var _hips := Vector3.ZERO


## [param own] is this player's avatar or null, and [param avatars] has all avatars by player id.
func update(radius: float, own: Body, avatars: Dictionary, delta: float) -> void:
	current = self
	_own = own
	_unscaled_radius = radius
	_is_placed = false
	# Hands ask earlier in the frame, when the avatar has not followed its rig yet.
	if _has_hands:
		_has_hands = false
		_place()
	_turn = (_turn + 1) % FRAMES_PER_CHECK
	if (_due_turns & (1 << _turn)) == 0:
		return
	_due_turns = 0
	for player_id: int in avatars:
		if not is_instance_valid(avatars[player_id]) or avatars[player_id] == own:
			continue
		@warning_ignore("integer_division")
		var turn := player_id / PLAYERS_PER_TURN % FRAMES_PER_CHECK
		if turn == _turn or player_id not in _settled:
			_check(player_id, avatars[player_id], delta)
		_due_turns |= (1 << turn) if player_id in _settled else ALL_TURNS


## Call this when a player's avatar comes or goes.
func forget(player_id: int) -> void:
	_due_turns = ALL_TURNS
	if player_id in _fades:
		_fades[player_id].update(false, INF)
		_fades.erase(player_id)
		_settled.erase(player_id)


## Call this when the updates stop.
func withdraw() -> void:
	if current == self:
		current = null


## Whether a hand of this world scale must be faded out, by itself or with its player's avatar.
func hides_hand(player_id: int, point: Vector3, size: float, is_out: bool) -> bool:
	if player_id in _fades and _fades[player_id].is_out():
		return true
	_has_hands = true
	_place()
	return _radius > 0.0 and _distance_to(point) < _limit(size, is_out) * HAND_FRACTION


func _check(player_id: int, avatar: Body, delta: float) -> void:
	var fade: Fade = _fades.get(player_id)
	if fade == null:
		fade = Fade.new(avatar)
		_fades[player_id] = fade
	if fade.update(_is_entered_by(avatar, fade.is_out()), delta):
		_settled.erase(player_id)
	else:
		_settled[player_id] = true


func _place() -> void:
	if _is_placed:
		return
	_is_placed = true
	if _unscaled_radius <= 0.0 or not is_instance_valid(_own) or _own.is_queued_for_deletion() or not _own._is_whole():
		_radius = 0.0
		return
	var head := _own.head.global_transform
	var up := _own.global_basis.y.normalized()
	var lean := maxf(head.basis.z.normalized().dot(up), 0.0)
	var back := head.basis.x.cross(up).normalized() * lerpf(HIPS_BEHIND, HIPS_BEHIND_LEANING, lean)
	_scale = _own.world_scale
	_radius = _unscaled_radius * _scale
	_eyes = head.origin
	_hips = _eyes + (back - up * TORSO_HEIGHT) * _scale


func _is_entered_by(avatar: Body, is_out: bool) -> bool:
	_place()
	if _radius <= 0.0 or not avatar.is_visible_in_tree() or not avatar._is_whole():
		return false
	var up := avatar.global_basis.y
	var size := avatar._shown_scale * up.length()
	var limit := _limit(size, is_out)
	var head := avatar.head.global_position
	var distance := _distance_to(head)
	if distance < limit or distance > limit + BODY_HEIGHT * size:
		return distance < limit
	# A player who stands over this one has a distant head.
	var feet := head - up * clampf(avatar.head.position.y, 0.0, BODY_HEIGHT * avatar._shown_scale)
	return (
		Geometry3D.get_closest_point_to_segment(_eyes, head, feet).distance_to(_eyes) < limit
		or _is_reached(_shown_hand(avatar, avatar.left_hand, size), head, size, limit)
		or _is_reached(_shown_hand(avatar, avatar.right_hand, size), head, size, limit)
	)


## A player can send a wrist that is far from the hand's node, and the arm follows the wrist.
func _shown_hand(avatar: Body, hand: Node3D, size: float) -> Vector3:
	var grip := hand.global_position
	if avatar.humanoid == null or avatar.humanoid._poser == null:
		return grip
	var wrist: Vector3 = avatar.humanoid._poser.get_wrist(hand == avatar.right_hand, grip)
	return grip if wrist.distance_to(grip) < WRIST_GAP * size else wrist


func _is_reached(hand: Vector3, head: Vector3, size: float, limit: float) -> bool:
	if hand.distance_to(head) > REACH * size:
		hand = head.move_toward(hand, ARM_LENGTH * size)
	# The whole arm counts, or a hand could be pushed through this player and out of the space.
	var nearest := Geometry3D.get_closest_points_between_segments(head, hand, _eyes, _hips)
	return nearest[0].distance_to(nearest[1]) < limit * HAND_FRACTION


## Returns the distance that a head of this world scale must keep. A giant's face arrives earlier.
func _limit(size: float, is_out: bool) -> float:
	return (_radius + HEAD_RADIUS * maxf(size - _scale, 0.0)) * (RETREAT_FACTOR if is_out else 1.0)


func _distance_to(point: Vector3) -> float:
	return Geometry3D.get_closest_point_to_segment(point, _eyes, _hips).distance_to(point)
