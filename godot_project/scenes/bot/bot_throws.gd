class_name BotThrows
extends Node
## Throws balls at the tower, taking turns with the other players.

const BALLS := 2
## The time between two players' throws.
const TURN_SEC := 0.8
const SPEED := 9.5
const LOWEST_AIM := 1.4
const HIGHEST_AIM := 0.7
## The delay after the last throw, which lets the ball get into the air.
const FLIGHT_SEC := 0.15

var _avatar: Avatar
var _body: BotBody


func _init(avatar: Avatar, body: BotBody) -> void:
	_avatar = avatar
	_body = body


func take_turns() -> void:
	var players := get_tree().get_nodes_in_group(Avatar.GROUP).map(func(avatar: Avatar) -> String: return avatar.display_name)
	players.sort()
	var turn := players.find(_avatar.display_name)
	var started_msec := Time.get_ticks_msec()
	for ball in BALLS:
		var at_msec := started_msec + int((1 + ball * players.size() + turn) * TURN_SEC * 1000.0)
		await _throw(at_msec, lerpf(LOWEST_AIM, HIGHEST_AIM, float(ball) / (BALLS - 1)))
	await get_tree().create_timer(FLIGHT_SEC).timeout


func _throw(at_msec: int, height: float) -> void:
	var tower: Tower = get_tree().get_first_node_in_group(Tower.GROUP)
	var aim := tower.global_position + Vector3.UP * height
	var hand := _avatar.right_hand
	(get_tree().get_first_node_in_group(BallSupply.GROUP) as BallSupply).put_into(hand)
	while Time.get_ticks_msec() < at_msec:
		await get_tree().process_frame
	await _body.swing(hand, (aim - hand.global_position).normalized() * 4.0 + Vector3.UP, 0.15)
	hand.throw(_velocity(aim - hand.global_position))
	await _body.relax(hand)


## Returns the launch velocity of a throw that lands at the offset [param way].
func _velocity(way: Vector3) -> Vector3:
	var seconds := way.length() / SPEED
	var gravity: float = ProjectSettings.get_setting("physics/3d/default_gravity")
	return way / seconds + Vector3.UP * gravity * seconds / 2.0
