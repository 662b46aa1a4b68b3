extends "res://addons/synced_node/testing/player_test.gd"
## What the tests of absence share. Times are printed as figures, because a busy machine delays them.

## The session's signals with their first arguments.
var signals: Array[String] = []


func open_yard(in_session := true) -> void:
	for event: String in ["session_lost", "session_failed"]:
		SyncedSession.connect(event, func(code: String, _message: String) -> void: signals.append(event + " " + code))
	SyncedSession.player_away_changed.connect(func(id: int, away: bool) -> void: signals.append("away %d %s" % [id, away]))
	await open("res://yard.tscn", in_session)
	at("Camera3D").position.x = player


func begin() -> void:
	await open_yard()
	await all_see("all avatars are there", func() -> bool: return at("SyncedAvatar").get_avatars().size() == players)
	if SyncedSession.is_host():
		at("Wave").start()
	await all_see("the wave runs", func() -> bool: return at("Wave").is_running)


func at(path: String) -> Node:
	return scene.get_node(path)


func status() -> String:
	return at("Lobby/%Status").text


func avatar(id := SyncedSession.get_player_id()) -> SyncedAvatar.Body:
	return at("SyncedAvatar").get_avatar(id)


func all_see(what: String, condition: Callable) -> void:
	await until(what, condition, 30.0)
	await meet()


func holder_of(thing: String) -> int:
	return at(thing + "/SyncedGrab").get_holder_id()


## Grabs a thing as soon as that is possible, and waits for the confirmation.
func take(thing: String, hand := "right_hand") -> void:
	var grab: SyncedGrab = at(thing + "/SyncedGrab")
	await until(thing + " can be grabbed", grab.can_grab, 30.0)
	at("Camera3D").position += at(thing).global_position - avatar().get(hand).global_position
	await get_tree().process_frame
	check("grabs " + thing, grab.grab(avatar().get(hand).get_node("SyncedNode")))
	await until(thing + " is confirmed", at(thing + "/SyncedNode").is_owner)
	await until(thing + " is settled", func() -> bool: return not at(thing + "/SyncedNode").is_pending())


func is_up() -> bool:
	return SyncedSession.get_state() == SyncedSession.STATE_JOINED


func now() -> float:
	return SyncedSession.get_session_time_usec() / 1e6


func figure(what: String, since: float) -> void:
	print("FIGURE %s: %d ms" % [what, (now() - since) * 1000.0])
