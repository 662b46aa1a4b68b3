extends "res://attachment_test.gd"
## A guest is told of each refusal once, and the advice works. Player 2 makes the mistakes.

var coins := 0
var _output := Output.new()


class Output extends Logger:
	var problems: Array[String] = []
	var counts: Array[String] = []

	func _log_error(_function: String, _file: String, _line: int, code: String, _rationale: String, _notify: bool,
			_type: int, _backtraces: Array[ScriptBacktrace]) -> void:
		problems.append(code)

	func _log_message(message: String, _error: bool) -> void:
		if message.begins_with("Occurred"):
			counts.append(message.strip_edges())


func _test() -> void:
	OS.add_logger(_output)
	var data := SyncedPlayerData.new()
	data.name = "Data"
	data.properties = ["coins"]
	add_child(data)
	await begin()
	_add_fruit("Apricot", {})
	_add_fruit("Tomato", {})
	_add_fruit("Melon", {write_access = SyncedNode.ACCESS_SERVER, call_access = SyncedNode.ACCESS_SERVER})
	for fruit: String in ["Tomato", "Melon"]:
		await until(fruit + " is shared", func() -> bool: return at(fruit + "/SyncedNode").get_property_version("cuts") > 0)
	await meet()
	if player == 3:
		take("Tomato")
		at("Apricot/SyncedNode").request_ownership()
		at("Spawner").spawn("res://thing.tscn")
	await expect("Tomato", hand_of(3), Vector3(3, 1, 2))
	if player == 2:
		await _move_bodies()
		await _put_on_plate()
		await _cut_in_another_hand()
		await _ask_in_vain(data)
		await _repeat()
		await _handle()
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
		SyncedSession.leave()
		await SyncedSession.session_left
		check("the total is printed: %s" % [_output.counts], _output.counts.any(
				func(line: String) -> bool: return "120 times" in line and "Card/SyncedNode" in line))
		await _fail_to_start()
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
	at("Spawner").despawn_all()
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


func _overdraw(data: SyncedPlayerData) -> void:
	SyncedTransaction.new().add_to_player_data(data, "coins", -1, 0).commit()


func _repeat() -> void:
	for frame in 120:
		at("Card/SyncedNode").get_property_version("typo")
		SyncedTransaction.new().require_owner(at("Card/SyncedNode"), 3).despawn(at("Card/SyncedNode")).commit()
		await frames(1)
	check("a local refusal is printed", "typo" in _output.problems.pop_front())
	await _told(["Card/SyncedNode", "guard_failed"])
	check("both are counted: %s" % [_output.counts], _output.counts.size() == 2 and "100 times" in _output.counts[1])
	SyncedTransaction.new().require_version(at("Melon/SyncedNode"), "cuts", 0).despawn(at("Card/SyncedNode")).commit()
	await _told(["Card/SyncedNode", "require_version(", "Melon", "\"cuts\""])


func _handle() -> void:
	var other: SyncedNode = hand_of(1).get_node("SyncedNode")
	for handled: Signal in [other.ownership_denied, other.write_rejected, SyncedSession.mutation_rejected]:
		other.request_ownership()
		await handled
		await _settle()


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
	fruit.position = Vector3(fruit_name.length(), 0.05, 0)
	settings.confirmed_properties = PackedStringArray(["cuts"])
	for setting: String in settings:
		fruit.get_node("SyncedNode").set(setting, settings[setting])
	scene.add_child(fruit)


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
