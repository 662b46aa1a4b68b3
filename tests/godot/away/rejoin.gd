extends "res://away_test.gd"
## Players sleep for longer than their room keeps a place.

const _PLACE_MSEC := 1000


func _test() -> void:
	await open_yard(false)
	SyncedSession.player_name = str(player)
	var code: String = await value_of(1, await SyncedSession.create_room({reconnect_msec = _PLACE_MSEC}) if player == 1 else "")
	if player > 1:
		await SyncedSession.join_room(code)
	else:
		at("Wave").start()
	await _all_are_in(code)
	for announced: bool in [true, false]:
		var before: int = await value_of(2, SyncedSession.get_player_id())
		if player == 2:
			await take("Key")
			await sleep(2.0 if announced else 6.0, announced)
			await until("the place has expired", func() -> bool: return "session_lost expired" in signals, 30.0)
			check("the lobby shows the attempt", at("Lobby/%Connecting").visible or SyncedSession.is_joined())
			signals.clear()
		await all_see("the old id has left", func() -> bool: return before not in SyncedSession.get_players())
		await _all_are_in(code)
		check("the key is free, and nobody has won", holder_of("Key") == 0 and at("Wave").victories == 0)
	await _cancel_and_kick()
	await _sleep_between_rooms(code)


func _all_are_in(code: String) -> void:
	await all_see("all are in the room", func() -> bool:
		return SyncedSession.get_room_code() == code and at("SyncedAvatar").get_avatars().size() == 3 \
				and at("Wave").is_running and at("Wave").enemies().size() == 1 and status() == "")


func _cancel_and_kick() -> void:
	var third: int = await value_of(3, SyncedSession.get_player_id())
	if player == 1:
		await until("player 3 is absent", SyncedSession.is_absent.bind(third), 30.0)
		SyncedSession.moderation.kick_player(third, "asleep")
	else:
		if player == 2:
			SyncedSession.session_left.connect(at("Lobby/%CancelConnecting").pressed.emit, CONNECT_ONE_SHOT | CONNECT_DEFERRED)
		await sleep(3.0)
		var wanted := "session_lost expired" if player == 2 else "session_failed kicked"
		await until(wanted, func() -> bool: return wanted in signals, 30.0)
		await get_tree().create_timer(1.0).timeout
		check("the player stays out", SyncedSession.get_state() == SyncedSession.STATE_OFFLINE and not SyncedSession.is_changing_room())
		check("the remains are not won", at("Wave").victories == 0)
	await meet()
	if player == 1:
		await until("the host is alone", func() -> bool: return SyncedSession.get_players().size() == 1)
	await meet()


func _sleep_between_rooms(destination: String) -> void:
	if player == 2:
		await SyncedSession.create_room({reconnect_msec = _PLACE_MSEC})
		SyncedSession.change_room(destination)
		await sleep(3.0)
		await until("the player has arrived", func() -> bool: return SyncedSession.get_room_code() == destination, 30.0)
