extends "res://addons/synced_node/testing/player_test.gd"
## Two guests take turns. One pushes a saved raft and leaves its level, at about the time at which
## the other enters. The raft must go on from where it was.


func _test() -> void:
	await open("res://pond.tscn" if player == 2 else "res://shore.tscn")
	await _wait(1.0)
	for turn in 8:
		var pusher := 2 + turn % 2
		await meet()
		if player == pusher:
			scene.get_node("Raft").linear_velocity = Vector3(3, 0, 0)
		await _wait(0.6 if player == pusher else randf_range(0.45, 0.75))
		var left_at: float = scene.get_node("Raft").position.x if player == pusher else 0.0
		if player > 1:
			get_tree().change_scene_to_file("res://%s.tscn" % ("shore" if player == pusher else "pond"))
		await _wait(1.5)
		left_at = await value_of(pusher, left_at)
		if player == 5 - pusher:
			var found_at: float = scene.get_node("Raft").position.x
			var what := "the raft was left at %.2f, and is at %.2f" % [left_at, found_at]
			check(what, found_at > left_at - 0.3)


func _wait(seconds: float) -> Signal:
	return get_tree().create_timer(seconds).timeout
