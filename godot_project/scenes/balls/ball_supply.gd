class_name BallSupply
extends Node3D
## Spawns balls into empty hands, and despawns a player's oldest balls.

const GROUP := &"ball_supplies"
const BALL := "res://scenes/balls/ball.tscn"
const BALLS_MAX := 8
## The ball's position relative to the hand, in front of the fingers.
const IN_HAND := Vector3(0.0, 0.03, -0.13)

var _mine: Array[Ball] = []

@onready var _spawner: SyncedSpawner = $SyncedSpawner


func _ready() -> void:
	add_to_group(GROUP)


## Returns the new ball, or null while connecting.
func put_into(hand: Hand) -> Ball:
	var place := Transform3D(Basis.IDENTITY, to_local(hand.to_global(IN_HAND)))
	var ball := _spawner.spawn(BALL, {"transform": place, "player_id": SyncedSession.get_player_id()}) as Ball
	if ball != null:
		hand.grab(ball)
		_mine.append(ball)
		_remove_oldest()
	return ball


func _remove_oldest() -> void:
	_mine = _mine.filter(is_instance_valid)
	if _mine.size() > BALLS_MAX:
		var oldest: Ball = _mine.pop_front()
		oldest.synced.request_ownership()
		oldest.synced.despawn()
