extends "res://range_test.gd"
## The referee stalls, and then crashes, while the last player shoots. Each shot counts once.

const SHOTS := 20


func _test() -> void:
	await begin()
	await arm(players)
	if player == 1:
		await get_tree().create_timer(0.3).timeout
		stall(0.5)
		await get_tree().create_timer(1.0 + randf()).timeout
		crash()
	if player == players:
		for shot: int in SHOTS:
			await get_tree().create_timer(0.35).timeout
			shoot()
	await meet()
	await get_tree().create_timer(10.0).timeout
	check("%d shots count" % hits.size(), hits.size() == SHOTS)
	check("%d shots fail" % failures, failures == 0)
	check("each counts once", hits.all(func(time: int) -> bool: return hits.count(time) == 1))
