class_name BallSupply
extends SyncedSpawner
## Spawns balls into hands, and despawns this player's oldest ones.

const BALLS_MAX := 8

var _mine := []


func put_into(hand: Node3D) -> void:
	var avatar: SyncedAvatar.Body = hand.get_parent()
	var ball: Ball = spawn(spawnable_scenes[0], {global_position = hand.global_position, color = avatar.color})
	if ball == null:
		return
	ball.put_into(hand)
	_mine = _mine.filter(is_instance_valid) + [ball]
	if _mine.size() > BALLS_MAX:
		var oldest: Ball = _mine.pop_front()
		oldest.synced.request_ownership()
		oldest.synced.despawn()
