extends "res://away_test.gd"
## A guest and the host sleep with a key and a cup in their hands. Player 3 takes the key.

var _seconds: float = ProjectSettings.get_setting("away/seconds", 6.0)


func _test() -> void:
	await begin()
	await _look_at_a_menu()
	for announced: bool in ProjectSettings.get_setting("away/announced", [true, false]):
		var host: int = await value_of(3, SyncedSession.get_host_id())
		await _sleep_with_things(3 - host, announced)
		await _sleep_with_things(host, announced)
	check("nobody has won: %s" % [signals], at("Wave").victories == 0 and at("Wave").enemies().size() == 1)
	check("no session has failed", not "session_failed" in str(signals))


func _look_at_a_menu() -> void:
	if player == 2:
		await take("Key")
		SyncedSession.set_away(true)
	await all_see("player 2 is away", func() -> bool: return SyncedSession.is_away(2) and signals == ["away 2 true"])
	check("the key stays", holder_of("Key") == 2 and not SyncedSession.is_absent(2))
	check("the name tag shows it", player == 2 or "(away)" in avatar(2).name_tag.text)
	await meet()
	SyncedSession.set_away(false)
	await _drop_things()


func _drop_things() -> void:
	for thing: String in ["Key", "Cup"]:
		at(thing + "/SyncedGrab").release()
	await all_see("the things are free", func() -> bool: return holder_of("Key") == 0 and holder_of("Cup") == 0)


func _sleep_with_things(sleeper: int, announced: bool) -> void:
	var has_server := sleeper == 1 and not server_url
	var what := "%s, %s, %d s" % ["hosting game" if has_server else "host" if sleeper == SyncedSession.get_host_id() else "guest",
			"announced" if announced else "silent", _seconds]
	if player == sleeper:
		await take("Key")
		await take("Cup", "left_hand")
	await all_see("the sleeper has both", func() -> bool: return holder_of("Key") == sleeper and holder_of("Cup") == sleeper)
	var began: float = await value_of(sleeper, now())
	if player == sleeper:
		await sleep(_seconds, announced)
		var woke := now()
		await until("the connection is replaced", func() -> bool: return "session_lost suspended" in signals)
		check("a thing that may be taken has no authority here", has_server or is_up() or not at("Key/SyncedNode").is_authority())
		await until("the sleeper is back", is_up, 30.0)
		figure(what + ": back", woke)
		check("the id is the same", SyncedSession.get_player_id() == sleeper)
	elif has_server:
		await _wait_for_host()
	else:
		await _go_on_without(sleeper, what, began)
	if player == 3:
		await until("the sleeper is present", func() -> bool: return not SyncedSession.is_absent(sleeper), _seconds + 30.0)
		figure(what + ": seen again", began + _seconds + (_ANNOUNCEMENT_MSEC / 1000.0 if announced else 0.0))
	await meet()
	await all_see("all are present", func() -> bool: return is_up() and not SyncedSession.is_away(sleeper) and status() == "")
	# The new connection repeats the cup's last state from before the grab, at the latest with a refresh.
	await get_tree().create_timer(0.0 if announced else 2.0).timeout
	await all_see("the sleeper has what nobody took", func() -> bool:
		return holder_of("Cup") == sleeper and holder_of("Key") == (sleeper if has_server else 3) \
				and at("Cup").global_position.distance_to(avatar(sleeper).left_hand.global_position) < 0.5)
	check("the name tag is restored", not "(away)" in avatar(sleeper).name_tag.text)
	at("Camera3D").position.z += 1.0
	var head: Vector3 = await value_of(sleeper, at("Camera3D").position)
	await all_see("the sleeper moves", func() -> bool: return avatar(sleeper).head.global_position.distance_to(head) < 0.01)
	await _drop_things()
	signals = signals.filter(func(event: String) -> bool: return "failed" in event)


func _go_on_without(sleeper: int, what: String, began: float) -> void:
	if player == 3:
		await take("Key")
		figure(what + ": key taken and confirmed", began)
	await until("the sleeper is absent", SyncedSession.is_absent.bind(sleeper))
	check("the signal and the name tag show it", "away %d true" % sleeper in signals and "(away)" in avatar(sleeper).name_tag.text)
	await until("the lobby waits for nobody", func() -> bool: return status() == "" and SyncedSession.is_absent(sleeper))
	await until("the host is awake", func() -> bool: return SyncedSession.get_host_id() != sleeper)


func _wait_for_host() -> void:
	await until("the connection is lost", func() -> bool: return SyncedSession.get_state() == SyncedSession.STATE_RECONNECTING, 30.0)
	check("the lobby says " + status(), status() == "Waiting for the host…")
	check("the host is shown as away", SyncedSession.is_away(1) and "(away)" in avatar(1).name_tag.text)
	check("a guest does not lead", not SyncedSession.is_host() and not at("Wave/SyncedNode").is_authority())
