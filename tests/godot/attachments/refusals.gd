extends "res://attachment_test.gd"
## A guest is told of each refusal once, and the advice works. Player 2 makes the mistakes.

var coins := 0
var _output := Output.new()


func _test() -> void:
	OS.add_logger(_output)
	var data := SyncedPlayerData.new()
	data.name = "Data"
	data.properties = ["coins"]
	add_child(data)
	await begin()
	_add_fruit("Apricot", {})
	_add_fruit("Tomato", {})
	_add_fruit("Plum", {write_access = SyncedNode.ACCESS_ANYONE})
	_add_fruit("Melon", {write_access = SyncedNode.ACCESS_SERVER, call_access = SyncedNode.ACCESS_SERVER})
	for fruit: String in ["Tomato", "Melon", "Plum"]:
		await until(fruit + " is shared", func() -> bool: return at(fruit + "/SyncedNode").get_property_version("cuts") > 0)
	await meet()
	if player == 3:
		take("Tomato")
		at("Apricot/SyncedNode").request_ownership()
		at("Spawner").spawn("res://thing.tscn")
	await expect("Tomato", hand_of(3), Vector3(3, 1, 2))
	if player == 2:
		await _move_bodies()
		await _separate_in_sleep()
		await _put_on_plate()
		await _cut_in_another_hand()
		await _ask_in_vain(data)
		await _repeat()
		await _handle()
		await _ask_while_spawning()
		await _commit_wrong_values(data)
		await _hide_in_a_handler()
		await _despawn_from_a_socket()
	await meet()
	await expect("Pear", null, Vector3(3, 0.05, 2), 0.1)
	if player > 1:
		at("Pear").global_position = hand.global_position
		if at("Pear/SyncedGrab").can_grab():
			take("Pear")
	await _settle()
	await _write_what_the_host_changes()
	check("nothing else is printed, not even for a race: %s" % [_output.problems], _output.problems.is_empty())
	await meet()
	if player == 2:
		await _ask_from_another_level()
		await _ask_while_leaving()
		check("the total is printed", _output.notices("120 times").any(
				func(line: String) -> bool: return "Card/SyncedNode" in line))
		await _fail_to_start()
	await meet()
	OS.remove_logger(_output)


func _fail_to_start() -> void:
	# Its connection to session_failed tells the player nothing.
	var touches: Node = load("res://addons/synced_node/xr_tools/touches.gd").new()
	for attempt in 3:
		SyncedSession.replay.play("user://missing")
		await until("it fails", func() -> bool: return SyncedSession.get_state() == SyncedSession.STATE_OFFLINE)
	touches.free()
	await _told(["the session failed"])
	check("an outage needs a session", SyncedSession.debug.simulate_outage(1) == ERR_UNAVAILABLE)
	await _told(["simulate_outage"])


func _put_on_plate() -> void:
	var apple: SyncedNode = at("Apple/SyncedNode")
	take("Apple")
	await _settle()
	at("Apple/SyncedGrab").release()
	apple.reparent_synced(at("Plate"))
	await _told(["Apple/SyncedNode: reparent_synced() was rejected (not_owner)", "attach()", "request_ownership()"])
	apple.attach(at("Plate"))
	await _settle()
	check("attach() works", apple.get_holder() == at("Plate"))
	apple.detach()
	apple.request_ownership()
	apple.reparent_synced(at("Plate"))
	await _settle()
	check("request_ownership() works", at("Plate/Apple") != null)
	apple.release_ownership()
	apple.release_ownership()
	apple.write_access = SyncedNode.ACCESS_ANYONE
	await _told(["Apple/SyncedNode: write_access", "before add_child()"])
	at("Spawner").limit_per_player = 3
	await _told(["Spawner: limit_per_player", "before add_child()"])


func _cut_in_another_hand() -> void:
	var tomato: SyncedNode = at("Tomato/SyncedNode")
	at("Tomato").cuts = 5
	var message: String = (await tomato.write_rejected)[1]
	check(message, "call_synced()" in message and "request_ownership" not in message)
	SyncedTransaction.new().set_property(tomato, "cuts", 5).commit()
	await _told(["Tomato/SyncedNode: the transaction", "player 3, who holds it", "call_synced()"])
	tomato.call_synced("cut")
	await until("the call works", func() -> bool: return at("Tomato").cuts == 1)


func _ask_in_vain(data: SyncedPlayerData) -> void:
	var tomato: SyncedNode = at("Tomato/SyncedNode")
	var requests := {
		tomato.request_ownership: ["Tomato/SyncedNode", "Ask its owner"],
		tomato.release_ownership: ["Tomato/SyncedNode", "is_authority()"],
		tomato.accept_ownership: ["Tomato/SyncedNode", "is_owner()"],
		tomato.detach: ["Tomato/SyncedNode", "who holds it"],
		tomato.get_property_version.bind("cut"): ["Tomato/SyncedNode", "spelling"],
		tomato.start_trace_recording.bind("user://trace"): ["Tomato/SyncedNode", "no tracker"],
		hand_of(3).get_node("SyncedNode").despawn: ["Hand_3_1/SyncedNode: the despawn", "Ask its authority"],
		hand.get_node("SyncedNode").give_ownership.bind(9): ["Hand_2_1/SyncedNode", "player_missing"],
		at("Melon/SyncedNode").call_synced.bind("cut"): ["Melon/SyncedNode: the call of \"cut\"", "call_access"],
		take.bind("Melon"): ["Melon/SyncedNode: the grab", "write_access"],
		at("Hook").insert.bind(at("Pear")): ["Yard/Hook", "eject()"],
		at("Bowl").insert.bind(at("Card")): ["Yard/Bowl", "accepted_groups"],
		at("Car/Seat").insert.bind(at("Tomato")): ["Car/Seat", "who holds it"],
		SyncedSession.moderation.report_player.bind(3): ["report_player", "no_operator"],
		_overdraw.bind(data): ["SyncedPlayerData at %s" % data.get_path(), "\"coins\"", "out_of_bounds"],
	}
	for request: Callable in requests:
		request.call()
		await _told(requests[request])
	for method: Callable in [at("Card/SyncedGrab").grab, tomato.reparent_synced, tomato.attach, at("Bowl").insert]:
		_mistake(method.bind(null))
		await _told([str(method.get_object().get_path()), method.get_method()])
	var seated: Node3D = at("Spawner").spawn("res://thing.tscn")
	at("Car/Seat").insert(seated)
	await _settle()
	seated.get_node("SyncedNode").request_ownership()
	await _settle()
	check("the socket is full", at("Car/Seat").get_content() == seated)
	at("Spawner").despawn_all()
	check("despawn_all() empties it at once", at("Car/Seat").get_content() == null)
	await _told(["Yard/Spawner: despawn_all: 3 of the scenes stay"])
	spawn_hand()
	at("Spawner").spawn("res://hand.tscn", {}, false).position.x = 5
	await _told(["\"transform\"", "spawn()'s properties"])


func _move_bodies() -> void:
	for row: Array in [["Apricot", "Ask its authority"], ["Pear", "teleport()"]]:
		var body: RigidBody3D = at(row[0])
		# A body that is still settling is corrected without a message.
		while _output.problems.is_empty():
			body.position.z = 9
			await until("the body returns", func() -> bool: return absf(body.position.z) < 0.01)
			await frames(72)
		await _told(row)
	at("Pear").position.z = 2
	at("Pear/SyncedNode").teleport()


## Godot Physics can push a body out of an obstacle and put it to sleep again within one step.
func _separate_in_sleep() -> void:
	var body: RigidBody3D = at("Apple")
	await until("the body sleeps", func() -> bool: return body.sleeping)
	var space := body.get_world_3d().space
	var parameter := PhysicsServer3D.SPACE_PARAM_BODY_TIME_TO_SLEEP
	var time_to_sleep := PhysicsServer3D.space_get_param(space, parameter)
	PhysicsServer3D.space_set_param(space, parameter, 0.0)
	var rest := body.position
	var obstacle := StaticBody3D.new()
	obstacle.add_child(body.get_node("Shape").duplicate())
	obstacle.position = rest + Vector3(0.04, 0, 0)
	scene.add_child(obstacle)
	# As when a neighbor wakes the body, its node does not learn of that before the step.
	PhysicsServer3D.body_set_state(body.get_rid(), PhysicsServer3D.BODY_STATE_SLEEPING, false)
	await until("the body gives way", func() -> bool: return body.sleeping and body.position.distance_to(rest) > 0.02)
	await until("the body returns", func() -> bool: return body.position.distance_to(rest) < 0.005)
	await frames(72)
	check("no script is blamed: %s" % [_output.problems], _output.problems.is_empty())
	check("the body stays at its confirmed pose", body.position.distance_to(rest) < 0.005)
	obstacle.free()
	PhysicsServer3D.space_set_param(space, parameter, time_to_sleep)


func _overdraw(data: SyncedPlayerData) -> void:
	SyncedTransaction.new().add_to_player_data(data, "coins", -1, 0).commit()


func _repeat() -> void:
	for frame in 120:
		at("Card/SyncedNode").get_property_version("typo")
		SyncedTransaction.new().require_owner(at("Card/SyncedNode"), 3).despawn(at("Card/SyncedNode")).commit()
		await frames(1)
	check("a local refusal is printed", "typo" in _output.problems.pop_front())
	await _told(["Card/SyncedNode", "guard_failed"])
	var counts := _output.notices("Occurred")
	check("both are counted: %s" % [counts], counts.size() == 2 and "100 times" in counts[1])
	SyncedTransaction.new().require_version(at("Melon/SyncedNode"), "cuts", 0).despawn(at("Card/SyncedNode")).commit()
	await _told(["Card/SyncedNode", "require_version(", "Melon", "\"cuts\""])


func _handle() -> void:
	var other: SyncedNode = hand_of(1).get_node("SyncedNode")
	for handled: Signal in [other.ownership_denied, other.write_rejected, SyncedSession.mutation_rejected]:
		other.request_ownership()
		await handled
		await _settle()


func _ask_while_spawning() -> void:
	var requests := {
		release_ownership = func(thing: Node) -> void: thing.get_node("SyncedNode").release_ownership(),
		grab = func(thing: Node) -> void: thing.get_node("SyncedGrab").grab(hand.get_node("SyncedNode")),
		transaction = func(thing: Node) -> void: SyncedTransaction.new().despawn(thing.get_node("SyncedNode")).commit(),
	}
	for request: String in requests:
		var ask_when_ready := func(thing: Node) -> void: thing.ready.connect(_mistake.bind(requests[request].bind(thing)))
		scene.child_entered_tree.connect(ask_when_ready, CONNECT_ONE_SHOT)
		var thing: Node = at("Spawner").spawn("res://thing.tscn", {position = hand.position})
		await _told([thing.name, request, "after spawn() has returned"])
		requests[request].call(thing)
		await _settle()
	var outside := SyncedNode.new()
	_mistake(outside.request_ownership)
	await _told(["outside the tree", "add_child()"])
	outside.free()


func _commit_wrong_values(data: SyncedPlayerData) -> void:
	var plum: SyncedNode = at("Plum/SyncedNode")
	var transaction := SyncedTransaction.new()
	check("nothing is sent", _mistake(transaction.set_property(plum, "cuts", "many").commit) == 0)
	await _told(["Plum/SyncedNode", "\"cuts\"", "STRING"])
	check("nothing is stored", _mistake(transaction.set_player_data(data, "coins", "many").commit) == 0)
	await _told([str(data.get_path()), "\"coins\"", "STRING"])
	transaction.set_property(plum, "mass", 3).add_to_property(plum, "mass", -0.5).commit()
	await until("an int has become a float", func() -> bool: return at("Plum").mass == 2.5)
	_mistake(transaction.despawn(null).commit)
	await _told(["despawn", "null"])


func _hide_in_a_handler() -> void:
	var other: SyncedNode = hand_of(3).get_node("SyncedNode")
	SyncedSession.mutation_confirmed.connect(other.set.bind("public_visibility", false).unbind(1), CONNECT_ONE_SHOT)
	at("Plum/SyncedNode").call_synced("cut")
	await until("it is refused", func() -> bool: return _output.notices("can change who sees it").size() == 1)


func _despawn_from_a_socket() -> void:
	var seat: SyncedSocket = at("Car/Seat")
	var raw: Node3D = at("Thing_3_2")
	seat.insert(raw)
	await _settle()
	var synced: SyncedNode = raw.get_node("SyncedNode")
	synced.despawn()
	check("the despawn is predicted", seat.get_content() == null and not synced.is_in_view())
	await _told([raw.name, "the despawn was rejected"])
	check("a rejection undoes that", seat.get_content() == raw and synced.is_in_view())
	var changes := []
	seat.removed.connect(func(_thing: Node3D) -> void: changes.append("removed"))
	seat.inserted.connect(func(_thing: Node3D) -> void: changes.append("inserted"))
	synced.request_ownership()
	synced.despawn()
	var cooked: Node3D = at("Spawner").spawn("res://thing.tscn")
	check("the socket is free at once", seat.insert(cooked))
	synced.despawn()
	await _told([raw.name, "is_in_view()"])
	await frames(2)
	check("the first thing is gone", not is_instance_valid(raw))
	check("once: %s" % [changes], seat.get_content() == cooked and changes == ["removed", "inserted"])


func _ask_from_another_level() -> void:
	get_tree().change_scene_to_file("res://house.tscn")
	await get_tree().scene_changed
	_add_fruit("Fig", {write_access = SyncedNode.ACCESS_SERVER})
	var fig: SyncedNode = at("Fig/SyncedNode")
	await until("the host is elsewhere", func() -> bool:
		return fig.get_property_version("cuts") > 0 and not SyncedSession.is_in_same_level(1))
	SyncedTransaction.new().set_property(fig, "cuts", 1).commit()
	await _told(["Fig/SyncedNode", "write_access is Server"])
	fig.call_synced_to(1, "cut")
	await _told(["Fig/SyncedNode", "player 1 is in another level"])


func _ask_while_leaving() -> void:
	var vase: SyncedNode = at("Vase/SyncedNode")
	var shelf := SyncedSocket.new()
	shelf.name = "Shelf"
	get_tree().current_scene.add_child(shelf)
	SyncedSession.leave()
	check("nothing is inserted", not shelf.insert(at("Vase")) and shelf.get_content() == null)
	check("no request is sent", vase.request_ownership() == 0 and SyncedTransaction.new().despawn(vase).commit() == 0)
	check("no message is sent", SyncedSession.send_message([1]) == ERR_UNAVAILABLE)
	check("no node moves", vase.reparent_synced(at("Fig")) == 0 and vase.attach(at("Fig")) == 0)
	check("nobody is kicked", SyncedSession.moderation.kick_player(3) == 0)
	check("no team changes", SyncedSession.set_player_team(2, 1) == 0)
	check("a spawn stays local", at("Spawner").spawn("res://thing.tscn") != null)
	at("Spawner").despawn_all()
	check("each says so", _output.notices("this player is leaving").size() == 10)
	check("no session starts", _mistake(SyncedSession.quick_start.bind({port = port})) == ERR_ALREADY_EXISTS)
	await SyncedSession.session_left
	await _told(["quick_start", "session_left"])


func _write_what_the_host_changes() -> void:
	var change := func() -> void:
		at("Car").position.x += 0.02
		at("Melon").cuts += 1
	if player == 1:
		get_tree().process_frame.connect(change)
	await until("the car moves", func() -> bool: return at("Car").position.x > 0.1 and at("Melon").cuts > 0)
	if player == 2:
		at("Melon").cuts = -50
		await _told(["Melon/SyncedNode", "\"cuts\"", "Ask the host"])
		while _output.problems.is_empty():
			at("Car").position.y = 5
			await frames(1)
		await _told(["Car/SyncedNode", "request_ownership()"])
	await meet()


func _add_fruit(fruit_name: String, settings: Dictionary) -> void:
	var fruit: Node3D = load("res://thing.tscn").instantiate()
	fruit.scene_file_path = ""
	fruit.set_script(load("res://fruit.gd"))
	fruit.name = fruit_name
	fruit.position = Vector3(fruit_name.length() + 0.5, 0.05, 0)
	settings.confirmed_properties = PackedStringArray(["cuts", "mass"])
	for setting: String in settings:
		fruit.get_node("SyncedNode").set(setting, settings[setting])
	scene.add_child(fruit)


## Makes a request that prints an error. The runner blames that on a player who does not exist.
func _mistake(request: Callable) -> Variant:
	OS.set_environment("SYNCED_TEST_PLAYER", "0")
	var result: Variant = request.call()
	OS.set_environment("SYNCED_TEST_PLAYER", str(player))
	return result


## Checks that exactly one message was printed, and that it has these parts.
func _told(parts: Array) -> void:
	await until("told of %s" % [parts], func() -> bool: return not _output.problems.is_empty())
	await _settle()
	check(str(_output.problems), _output.problems.size() == 1 and parts.all(
			func(part: String) -> bool: return part in _output.problems[0]))
	_output.problems.clear()


func _settle() -> void:
	await frames(2)
	await until("all is answered", func() -> bool: return not scene.find_children("", "SyncedNode", true, false).any(
			func(synced: SyncedNode) -> bool: return synced.is_pending()))
