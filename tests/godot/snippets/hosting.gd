extends "res://snippet_test.gd"
## Plays the snippets with which one game hosts a session, and those for levels.


func _test() -> void:
	for step: Callable in [_play_alone, _save, _use_rpc, _shift_origin, _catch_five_times, _restart, _ban]:
		await start_over()
		await step.call()


## Adds a node in the host's game, and once that has joined, in the guest's.
func _add_in_turn(title: String, node: Node) -> Node:
	for who: int in [1, GUEST]:
		if player == who:
			with(scene, {title: node})
			await until("joined", SyncedSession.is_joined, 30.0)
		await meet()
	await all_joined()
	return node


func _join() -> void:
	await _add_in_turn("Starter", build(snippet("xr_tools", "quick_start")))


func _follow_host() -> void:
	if not is_guest:
		await until("the host has joined", SyncedSession.is_joined, 30.0)
	var url: String = await value_of(1, SyncedSession.get_invite_url())
	if is_guest:
		SyncedSession.connect_to_server(url)
	await all_joined()


func _play_alone() -> void:
	await add("Alone", build(snippet("single_player", "enemy.tscn"), {SyncedSpawner = spawner()}))
	check("a game without a session spawns", enemies().size() == 1)
	var menu := await add("Menu", build(snippet("single_player", "_on_single_player_pressed")))
	menu._on_single_player_pressed()
	await all_see("each game has its own session", func() -> bool: return SyncedSession.is_joined() and enemies().is_empty())
	await start_over()
	var tuned := await add("Tuned", build(snippet("hybrid_push", "epsilon").replace("{epsilon", "{port = 0, epsilon")))
	if not is_guest:
		tuned.run()
	await _follow_host()


func _save() -> void:
	var code := snippet("saved_worlds", "save_and_quit").replace("options := {}", "options := {port = 0}").replace("get_tree().quit()", "hide()")
	for is_saved: bool in [false, true]:
		var chest := await add("Chest", build("extends Node\nvar gold := 0", {SyncedNode = synced({confirmed_properties = ["gold"], write_access = ANYONE})}))
		var saver: Node = null if is_guest else await add("Saver", build(code))
		await _follow_host()
		if is_guest and not is_saved:
			chest.gold = 7
		await all_see("the chest has the guest's gold", func() -> bool: return chest.gold == 7 and not chest.get_node("SyncedNode").is_pending())
		if saver:
			await saver.save_and_quit()
		await start_over()


func _use_rpc() -> void:
	var context := "var greeted := 0\n@rpc('any_peer')\nfunc greet() -> void: greeted += 1\n"
	var game := await _add_in_turn("Game", build(snippet("messages", "quick_start", "Node", context)))
	await all_see("the peers are connected", func() -> bool: return multiplayer.get_peers().size() == 1)
	if is_guest:
		game.greet.rpc_id(1)
	await all_see("the host is greeted", func() -> bool: return game.greeted == int(not is_guest))
	multiplayer.multiplayer_peer = null


func _shift_origin() -> void:
	var world := with(Node3D.new(), {Origin = Node3D.new()})
	var children := {World = world, Marker = Node3D.new(), SyncedNode = synced()}
	var pointing := snippet("world_root", "point_at").trim_prefix("extends Node3D\n")
	var game := await add("Game", build(snippet("world_root", "DISTANCE_MAX") + pointing, children))
	await _join()
	if is_guest:
		world.get_node("Origin").position.x = 600
		await until("the guest is near the origin again", func() -> bool: return world.position.x == -600)
		await until("the call can be made", game.get_node("SyncedNode").is_in_view)
		game.point_at(Vector3(1, 0, 0))
	await all_see("the marker is at the same place", func() -> bool: return game.get_node("Marker").global_position.x == (1 if is_guest else 601))
	SyncedSession.world_root = null


func _catch_five_times() -> void:
	var body := await add("Ball", ball())
	var score := await add("Score", build(snippet("keep_score", "extends Label3D"), {SyncedNode = synced({confirmed_properties = ["catches"]})}))
	var levels := await add("Levels", build(snippet("change_levels", "open_level")))
	at("Camera3D").position.x = 4 * player
	await _join()
	await all_avatars()
	for catches in 6:
		if player == 1 + catches % 2:
			await grab(body)
		await all_see("the catch counts", func() -> bool: return score.catches == catches and score.thrower == 1 + catches % 2)
		body.get_node("SyncedGrab").release()
	await all_see("both are in the castle", func() -> bool: return levels.has_node("Castle") and not levels.has_node("Forest"))
	SyncedSession.level_loader = Callable()
	SyncedSession.world_root = null


## The castle gets the script that sets its rounds up.
func _restart() -> void:
	var script := GDScript.new()
	script.source_code = snippet("levels_and_rounds", "func set_up")
	var door := GDScript.new()
	door.source_code = "extends Node\nvar locked := false"
	for source: GDScript in [script, door]:
		source.reload()
	var furnish := func(node: Node) -> void:
		if node.name == "Castle":
			with(node, {Door = with(door.new(), {SyncedNode = synced({confirmed_properties = ["locked"]})}), Fade = Node3D.new()})
			node.set_script(script)
	get_tree().root.child_entered_tree.connect(furnish)
	await _join()
	var portal := build(snippet("levels_and_rounds", "_on_portal_entered").replace("levels/", ""))
	portal._on_portal_entered()
	portal.free()
	await all_see("the round is set up", func() -> bool:
		return scene and scene.name == "Castle" and at("Door").locked and not at("Fade").visible)
	get_tree().root.child_entered_tree.disconnect(furnish)


func _ban() -> void:
	await _join()
	var menu := await add("Menu", build(snippet("safety", "ban_for_an_hour")))
	menu.ban_for_an_hour(3 - player)
	await all_see("only the guest is banned", func() -> bool:
		return "Stop shouting." in output.text if is_guest else SyncedSession.get_players().size() == 1)
