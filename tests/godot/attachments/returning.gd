extends "res://mechanism_test.gd"
## One of two players at a wheel stalls, and the other turns it meanwhile.


func _test() -> void:
	await build()
	for who: int in [1, 2, 3]:
		await join(who)
	# The log ends the first hold. The player ends the second one itself, before it has caught up.
	await _turn_without_one_hand(7.0, false)
	await _turn_without_one_hand(7.0, true)
	await _turn_without_one_hand(0.3, true)


func _turn_without_one_hand(seconds: float, lets_go: bool) -> void:
	var wheel: RigidBody3D = at("Wheel")
	var grab: SyncedGrab = at("Wheel/SyncedGrab")
	var before := wheel.basis
	for who: int in [2, 3]:
		if player == who:
			await grip("Wheel", Vector3(RIM * (2 * who - 5), 0, 0))
		await get_tree().create_timer(0.6).timeout
		await meet()
	var absent_id: int = await value_of(2, SyncedSession.get_player_id())
	if player == 2:
		await sleep(seconds, false)
		if lets_go:
			grab.release()
	elif player == 3:
		await until(
			"the other hand is gone",
			func() -> bool: return SyncedSession.is_absent(absent_id) or seconds < 1.0
		)
		await get_tree().create_timer(0.8).timeout
		await pull("Wheel", 0.5, around(AXLE, Vector3.BACK, PI / 2.0))
		await get_tree().create_timer(0.5).timeout
		grab.release()
	await meet()
	await get_tree().create_timer(2.0).timeout
	await expect_same_rest(["Wheel"])
	var degrees := rad_to_deg(before.x.signed_angle_to(wheel.basis.x, Vector3.BACK))
	check("the wheel stays turned: %.0f degrees" % degrees, absf(degrees - 90.0) < 10.0)
