extends "res://play.gd"
## In a room, a game crashes in the middle of each recipe. The restarted game then plays it again.

## What leads up to each crash, the player who crashes, and what must work afterward.
var _acts: Array[Array] = [
	[_play_a_round, 2, _play_the_next_round],
	[_hold.bind("Gun"), 2, _shoot.bind(2)],
	[_hold.bind("Sword2"), 2, _fence],
	[_hold.bind("Bow"), 2, _shoot_arrow.bind(2)],
	[_hold_own_tool, 2, _keep_own_tool],
	[_hold_the_wheel, 2, _open_and_turn],
	[_ride.bind(2, 1), 2, _ride_again],
	[_ride.bind(1, 2), 1, _ride_again],
]


func _test() -> void:
	await begin()
	await _invite(1, 2)
	await _play_from(0)


func _test_after_restart() -> void:
	var note: Array = FileAccess.open(_note_path(), FileAccess.READ).get_var()
	await enter()
	at("Friends/LineEdit").text_submitted.emit(note[1])
	await until("the game has its place again", SyncedSession.has_returned, 30.0)
	await _resume(note[0])
	await _play_from(note[0] + 1)


func _play_from(first: int) -> void:
	for index in range(first, _acts.size()):
		await _acts[index][0].call()
		await meet()
		if player == _acts[index][1]:
			FileAccess.open(_note_path(), FileAccess.WRITE).store_var([index, SyncedSession.invitations.create()])
			crash(true)
		await _resume(index)


func _resume(index: int) -> void:
	await meet()
	await all_see("both avatars are there", func() -> bool: return me and at("SyncedAvatar").get_avatars().size() == 2)
	await _acts[index][2].call()


func _note_path() -> String:
	return _Verdict.get_file("act", player)


func _play_a_round() -> void:
	await _cook(2, 1)
	await _vote()
	await _watch()
	await _fetch(2)


func _play_the_next_round() -> void:
	var moment: float = await value_of(1, at("Screen").from_seconds)
	await all_see("the signs and the film are as before", func() -> bool:
		return [at("Round").score, at("Poll").soup, at("Poll").salad] == [1, 2, 2] and absf(at("Screen/Video").stream_position - moment) < 0.2)
	await all_see("the tomato was dropped", func() -> bool:
		return get_tree().get_nodes_in_group("food").all(func(food: Node) -> bool: return food.get_node("SyncedGrab").can_grab()))
	_end_phase()
	await all_see("the round is rewarded", func() -> bool: return at("Progress").coins == 10)
	_end_phase()
	await all_see("a new round has begun", func() -> bool: return at("Round").is_playing and at("Round").score == 0)
	await _cook(2, 1)


func _hold(thing: String) -> void:
	if player == 2:
		await until("the progress is kept", func() -> bool: return at("Progress").coins == 10)
		await take(at(thing))
	await all_see(thing + " is held", func() -> bool: return at(thing + "/SyncedGrab").get_holder_id() == 2)


func _hold_own_tool() -> void:
	await all_see("the guest has a tool", func() -> bool: return _tool_of(2) != null)
	if player == 2:
		await take(_tool_of(2))
	await all_see("the tool is held", func() -> bool: return _tool_of(2).get_node("SyncedGrab").is_held())


func _keep_own_tool() -> void:
	await all_see("the tool was dropped", func() -> bool: return _tool_of(2) and not _tool_of(2).get_node("SyncedGrab").is_held())
	await _use_own_tools()
	check("the guest has got no second tool", player == 3 or get_tree().get_nodes_in_group("tools").size() == 2)


func _hold_the_wheel() -> void:
	if player == 2:
		at("SyncedAvatar").animate_hands = false
		await stand(4.45, -8.5, PI)
		await _pull(at("Wheel"), Vector3(-0.3, 0, 0), Vector3.ZERO)


func _ride_again() -> void:
	await _stand_up()
	await _ride(2, 1)
	await _stand_up()
