class_name BotBody
extends Node
## Makes the player walk, look and reach like a person. Each movement can be awaited.

const WALK_METERS_PER_SEC := 4.5
const EASE_PER_SEC := 12.0
const ARM_METERS := 0.6
const SHOULDER := Vector3(0.17, 1.37, 0.1)
## The right hand's resting position, relative to the floor below the head.
const REST := Vector3(0.22, 1.08, -0.25)
## The direction of the outstretched fingers in a grip pose.
const FINGERS := Vector3(0.0, -0.866025, -0.5)
## Turns a hand so that its fingers point forward.
const FORWARD := Basis(Vector3.RIGHT, 1.0)

## The global point that the head turns to.
var gaze := Vector3.UP
## Whether a held paddle goes for the ball.
var is_returning := false
var hand: Node3D:
	get:
		return _player.avatar.right_hand

var _bot: Bot
var _player: Player
var _goal := REST
var _seconds := randf() * TAU


func _init(bot: Bot, player: Player) -> void:
	_bot = bot
	_player = player
	_player.avatars.animate_hands = false


func _process(delta: float) -> void:
	if _player.avatar == null:
		return
	_seconds += delta
	var weight := 1.0 - exp(-EASE_PER_SEC * delta)
	var way := gaze - _player.camera.global_position
	_player.rotation.y = lerp_angle(_player.rotation.y, atan2(-way.x, -way.z), weight / 2.0)
	_player.camera.rotation.x = lerpf(_player.camera.rotation.x, asin(way.normalized().y) * 0.6, weight / 2.0)
	_player.camera.rotation.z = sin(_seconds * 1.3) * 0.06
	var sway := Vector3(sin(_seconds * 1.7), sin(_seconds * 2.3), 0.0) * 0.015
	var raised := FORWARD.rotated(Vector3.RIGHT, clampf((_goal.y - REST.y) * 2.5, 0.0, 1.4))
	var paddle := Throwable.held_by(hand) as Paddle
	if paddle != null and is_returning:
		paddle.guide(hand, _player.camera, delta)
	else:
		hand.transform = hand.transform.interpolate_with(Transform3D(raised * Basis(FINGERS, -0.9), _goal + sway), weight)
	_player.avatar.left_hand.transform = Transform3D(FORWARD * Basis(FINGERS, 0.5), REST * Vector3(-1.0, 1.0, 1.0) - sway)


func walk_to(place: Vector3, looking_at: Vector3) -> void:
	gaze = looking_at
	place.y = 0.0
	while not _player.position.is_equal_approx(place):
		var before_usec := Time.get_ticks_usec()
		await get_tree().process_frame
		_player.position = _player.position.move_toward(place, WALK_METERS_PER_SEC * (Time.get_ticks_usec() - before_usec) / 1e6)


## Moves the right hand toward a global point, as far as the arm allows.
func reach(point: Vector3, seconds: float) -> void:
	await pose(SHOULDER + (_player.to_local(point) - SHOULDER).limit_length(ARM_METERS), seconds)


## Moves the right hand to a position relative to the floor below the head.
func pose(position: Vector3, seconds: float) -> void:
	_goal = position
	await _bot.wait(seconds)


func relax() -> void:
	_goal = REST


func wave() -> void:
	for swing in 6:
		await pose(Vector3(0.3 + 0.18 * (swing % 2), 1.72, -0.2), 0.18)
	relax()
