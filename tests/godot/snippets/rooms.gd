extends "res://snippet_test.gd"
## Plays the snippets that need a dedicated server.


func _test() -> void:
	for step: Callable in [_connect, _use_lobby, _use_flat_lobby, _outlast_peer_1]:
		await start_over()
		await step.call()


func _connect() -> void:
	var profile := snippet("host_and_identity", "second profile").replace("second", "player %d's" % player)
	var lines := [snippet("servers", "connect_to_server"), snippet("clusters", "connect_to_server"), profile]
	var handlers := [snippet("host_and_identity", "has_own_instance"), snippet("game_servers", "is_game_server"), ""]
	var identities := {}
	for index in lines.size():
		var url := RegEx.create_from_string("synced://[^\"]*")
		var menu := await add("Menu", build(url.sub(lines[index], server_url)))
		if handlers[index]:
			var game := await add("Game%d" % index, build(handlers[index].replace("avatar.tscn", "enemy.tscn"), {SyncedSpawner = spawner()}))
			SyncedSession.session_joined.connect(game._on_session_joined)
		menu.run()
		await all_joined()
		identities[SyncedSession.get_player_identity()] = true
		if handlers[index]:
			await all_see("each player has spawned once", func() -> bool: return enemies().size() == 2)
		if index == 0:
			var other: int = SyncedSession.get_players().keys().filter(func(id: int) -> bool: return id != SyncedSession.get_player_id())[0]
			await (await add("Report", build(snippet("safety", "_on_report_pressed"))))._on_report_pressed(other)
			check("the report is stored", "Thank you." in output.text)
		await start_over()
	check("the profile is another identity", identities.size() == 2)


## Plays until the player is in a room, and leaves it.
func _play(lobby: Control, shown: Node, is_in_room := func() -> bool: return true) -> void:
	for who: int in [1, GUEST]:
		if player == who:
			await until("Play is enabled", func() -> bool: return not lobby.get_node("%Play").disabled)
			lobby.get_node("%Play").pressed.emit()
			await until("the lobby hides", func() -> bool: return not shown.visible and is_in_room.call(), 30.0)
		await meet()
	await all_joined()
	SyncedSession.leave()
	await all_see("the lobby is back", func() -> bool: return shown.visible)


func _use_lobby() -> void:
	var panel: Node = load("res://addons/synced_node/lobby/lobby_3d.tscn").instantiate()
	panel.get_node("Viewport/Lobby").local_network = false
	var menu := await add("Menu", build(snippet("rooms", "CodeSign"), {Lobby3D = panel, CodeSign = Label3D.new()}))
	await _play(panel.lobby, panel, func() -> bool: return menu.get_node("CodeSign").text == SyncedSession.get_room_code())


func _use_flat_lobby() -> void:
	var lobby: Control = load("res://addons/synced_node/lobby/lobby.tscn").instantiate()
	lobby.local_network = false
	await add("Menu", build(snippet("rooms", "extends CanvasLayer"), {Lobby = lobby}))
	await _play(lobby, lobby)


func _outlast_peer_1() -> void:
	var context := "var level := ''\nfunc start_level(path: String) -> void: level = path\n"
	var game := await add("Game", build(snippet("messages", "_reconnect", "Node", context)))
	for who: int in [1, GUEST]:
		if player == who:
			await SyncedSession.join_or_create_room("peers")
			multiplayer.multiplayer_peer = SyncedSession.get_multiplayer_peer()
		await meet()
	await all_see("the peers are connected", func() -> bool: return multiplayer.get_peers().size() == 1)
	if not is_guest:
		SyncedSession.leave()
		await SyncedSession.session_left
	await all_see("the guest goes on as peer 1", func() -> bool: return not is_guest or game.level == "res://level.tscn")
