extends "res://range_test.gd"
## A player shoots rapidly until the level restarts. None of that counts in the next round.


func _test() -> void:
	await begin()
	for restart: int in 6:
		var shooter := 1 + restart % players
		await arm(shooter)
		var old := scene.get_instance_id()
		var timer := get_tree().create_timer(0.4 + 0.01 * restart)
		if player == 1:
			timer.timeout.connect(SyncedSession.change_level.bind("res://range.tscn"))
		while not scene or scene.get_instance_id() == old:
			if player == shooter and scene and Engine.get_process_frames() % 2 == 0:
				shoot()
			await get_tree().process_frame
		check("shots have counted in their round", not hits.is_empty())
		hits.clear()
		await get_tree().create_timer(1.5).timeout
		check("%d shots count in the next round" % hits.size(), hits.is_empty())
		await meet()
