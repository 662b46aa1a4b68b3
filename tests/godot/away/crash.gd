extends "res://away_test.gd"
## A guest crashes with the key and restarts. Then the hosting game crashes during a wave.


func _test() -> void:
	await begin()
	if player == 2:
		await take("Key")
		await take("Cup", "left_hand")
		at("Camera3D").position.z += 5.0
	await all_see("player 2 has walked off", func() -> bool: return holder_of("Key") == 2 and at("Cup").global_position.z > 4.0)
	# The restarted game is then the first that could continue the cup, although it has not seen it.
	SyncedSession.player_returned.connect(func(_id: int) -> void: stall(0.6))
	var began: float = await value_of(2, now())
	if player == 2:
		crash(true)
	if player == 3:
		await take("Key")
		figure("crash: key taken and confirmed", began)
	await meet()
	await _lose_the_host()


func _test_after_restart() -> void:
	await meet()
	await open_yard()
	check("the player has its place", SyncedSession.has_returned() and SyncedSession.get_player_id() == 2)
	await _lose_the_host()


func _lose_the_host() -> void:
	await all_see("player 2 is back", func() -> bool:
		return not SyncedSession.is_away(2) and avatar(2) and holder_of("Key") == 3 and at("Wave").is_running)
	await all_see("the cup has fallen where it was held", func() -> bool:
		return holder_of("Cup") == 0 and at("Cup").global_position.z > 4.0)
	var began: float = await value_of(1, now())
	if player == 1:
		crash()
	if player == 2:
		await until("the lobby shows the attempt", func() -> bool: return status() == "Waiting for the host…", 30.0)
		at("Lobby/%Leave").pressed.emit()
	await until("the session has ended", func() -> bool: return SyncedSession.get_state() == SyncedSession.STATE_OFFLINE, 60.0)
	if player == 3:
		figure("crash of the hosting game: given up", began)
	await get_tree().create_timer(0.5).timeout
	check("the remains are not won", at("Wave").victories == 0 and SyncedSession.is_host() == (player == 2))
	SyncedSession.leave()
	await until("a game that asks for it plays on alone", at("Wave/SyncedNode").is_authority)
	check("its scene was reset first", not at("Wave").is_running and at("Wave").victories == 0)
