class_name FlightLog
extends Node
## Measures how far balls travel after the players who threw them have left.

var _last_at: Dictionary[Ball, Vector3] = {}
var _meters: Dictionary[Ball, float] = {}


func _ready() -> void:
	SyncedSession.player_left.connect(_on_player_left)


func _physics_process(_delta: float) -> void:
	for ball in _last_at:
		if is_instance_valid(ball):
			_meters[ball] += ball.global_position.distance_to(_last_at[ball])
			_last_at[ball] = ball.global_position


## Returns the longest path that such a ball traveled. Its distance from the start would be
## misleading, because a ball can bounce back.
func meters() -> float:
	return 0.0 if _meters.is_empty() else _meters.values().max()


func _on_player_left(player_id: int) -> void:
	for ball: Ball in get_tree().get_nodes_in_group(Ball.GROUP):
		if ball.player_id == player_id:
			_last_at[ball] = ball.global_position
			_meters[ball] = 0.0
