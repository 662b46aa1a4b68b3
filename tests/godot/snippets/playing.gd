extends "res://snippet_test.gd"
## Plays the snippets that a game calls during a session. The guest calls each of them.


func _test() -> void:
	await open("res://stage.tscn")
	at("Camera3D").position.x = 4 * player
	await all_avatars()
	for step: Callable in [_own, _report, _call, _count, _trade, _score, _drum, _choose, _protect, _spawn, _port, _observe]:
		await step.call()


func _own() -> void:
	var mover := await add("Mover", build(snippet("ownership", "position.x += delta"), {SyncedNode = synced({live_properties = ["position"]})}))
	await all_see("the guest follows the authority", func() -> bool: return mover.position.x > 0.2)
	var wheel := await add("Wheel", build(snippet("ownership", "take_the_wheel"), {SyncedNode = synced()}))
	for turn: Array in [[wheel.take_the_wheel, GUEST], [wheel.leave_the_wheel, 0]]:
		if is_guest:
			turn[0].call()
		await all_see("the wheel has owner %d" % turn[1], func() -> bool: return wheel.get_node("SyncedNode").get_owner_id() == turn[1])
	var body := await add("Fallen", ball())
	var seen := {}
	var watch := func() -> void: seen[roundi(body.position.y)] = true
	get_tree().process_frame.connect(watch)
	if is_guest:
		(await _alone(snippet("lanes", "respawn"))).respawn(body)
	await all_see("the ball has respawned", func() -> bool: return body.position.distance_to(Vector3(0, 1, 0)) < 0.01)
	get_tree().process_frame.disconnect(watch)
	check("by a jump: %s" % [seen], not (2 in seen or 3 in seen or 4 in seen))


func _report() -> void:
	var settings := {confirmed_properties = ["is_open"], poll_changes = false, write_access = ANYONE}
	var door := await add("Door", build(snippet("lanes", "mark_changed"), {SyncedNode = synced(settings)}))
	if is_guest:
		door.is_open = true
	await all_see("the reported change arrives", func() -> bool: return door.is_open)


func _call() -> void:
	var bell := await add("Bell", build(snippet("calls", "func ring"), {SyncedNode = synced()}))
	var chat := await add("Chat", build(snippet("messages", "func shout")))
	if is_guest:
		bell.press()
		chat.shout("hello")
		chat.whisper(1, "psst")
	await all_see("the bell rings", func() -> bool: return "Player 2 rings 3 times" in output.text)
	await all_see("the messages arrive", func() -> bool: return is_guest or ("2: hello" in output.text and "2: psst" in output.text))


func _count() -> void:
	var context := "var coins := 0\n@onready var purse := $SyncedNode\n"
	var settings := {confirmed_properties = ["coins"], write_access = ANYONE}
	var purse := await add("Purse", build(snippet("transactions", "func pay", "Node", context), {SyncedNode = synced(settings)}))
	purse.collect()
	await all_see("both coins count", func() -> bool: return purse.coins == 2)
	var codes := []
	SyncedSession.mutation_rejected.connect(func(_sequence: int, code: String, _message: String) -> void: codes.append(code))
	if is_guest:
		purse.pay(2)
		purse.pay(1)
	await all_see("the second payment is refused", func() -> bool: return purse.coins == 0 and (not is_guest or codes == ["out_of_bounds"]))
	var guarded := await add("Guarded", build(snippet("consistency", "add_coin", "Node", context), {SyncedNode = synced(settings)}))
	if is_guest:
		guarded.add_coin()
		guarded.add_coin()
	await all_see("the outdated write is refused", func() -> bool: return guarded.coins == 1 and (not is_guest or "guard_failed" in codes))


func _trade() -> void:
	var coin := await add("Coin", with(Node.new(), {SyncedNode = synced({players_can_despawn = true})}))
	var context := "var score := 0\n@onready var me := $SyncedNode\n@onready var coin := $'../Coin/SyncedNode'\n"
	var settings := {confirmed_properties = ["score"], write_access = ANYONE}
	var collector := await add("Collector", build(snippet("transactions", "require_exists", "Node", context), {SyncedNode = synced(settings)}))
	if is_guest:
		collector.run()
		collector.run()
	var kept: WeakRef = weakref(coin)
	await all_see("the coin counts once", func() -> bool:
		return collector.score == 1 and not (kept.get_ref() and kept.get_ref().is_inside_tree()) and not collector.me.is_pending())


func _score() -> void:
	var shape := CollisionShape3D.new()
	shape.shape = BoxShape3D.new()
	shape.shape.size = Vector3(20, 20, 2)
	var goal := with(Area3D.new(), {Shape = shape})
	goal.position = Vector3(8, 1, -3)
	var pitch := await add("Pitch", build(snippet("physics", "var goals"), {Ball = ball(), Goal = goal}))
	if is_guest:
		await grab(pitch.get_node("Ball"))
		pitch.get_node("Ball/SyncedGrab").release()
		pitch.get_node("Ball").linear_velocity = Vector3(0, 0, -3)
	await all_see("the guest has scored", func() -> bool: return pitch.goals.get(GUEST) == 1)


func _drum() -> void:
	var context := "const SKIN_HEIGHT := 0.9\nvar stick: SyncedNode\nvar speeds := []\nfunc hit(_usec: int, speed: float) -> void: speeds.append(speed)\n"
	var tracker := XRControllerTracker.new()
	tracker.name = &"right_hand"
	var raise := func(height: float) -> void:
		tracker.set_pose(&"default", Transform3D(Basis(), Vector3(0, height, -0.3)), Vector3.DOWN, Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)
	raise.call(1.3)
	if is_guest:
		XRServer.add_tracker(tracker)
	var hand: Node3D = at("SyncedAvatar").get_avatar(GUEST).right_hand
	await all_see("the stick is raised", func() -> bool: return absf(hand.position.y - 1.3) < 0.01)
	var drum := await _alone(snippet("hands", "get_trajectory", "Node", context))
	drum.stick = hand.get_node("SyncedNode")
	var recorder := await _alone(snippet("trace_format", "start_trace_recording", "Node", "var hand: SyncedNode\n"))
	recorder.hand = drum.stick
	if is_guest:
		recorder.run()
		create_tween().tween_method(raise, 1.3, 0.7, 0.6)
	await all_see("the drum is hit", func() -> bool:
		drum.run()
		return drum.speeds.any(func(speed: float) -> bool: return speed > 0.5))
	await all_see("the stroke is in a trace", func() -> bool:
		return not is_guest or (FileAccess.file_exists("user://throw.trace") and FileAccess.get_file_as_string("user://throw.trace").count("\n") > 10))
	if is_guest:
		XRServer.remove_tracker(tracker)


## These scripts belong on the scene's root.
func _choose() -> void:
	if is_guest:
		_on_stage(snippet("customizing_avatars", "_on_model_selected"))._on_model_selected(1)
		_on_stage(snippet("safety", "_on_personal_space_toggled"))._on_personal_space_toggled(false)
		at("Camera3D").position.x = 4.1
	await all_see("the model is chosen", func() -> bool: return at("SyncedAvatar").get_avatar(GUEST).model_index == 1)
	await all_see("only the host keeps a personal space", func() -> bool:
		var fade: RefCounted = at("SyncedAvatar")._space._fades.get(3 - player)
		return (fade != null and fade.is_out()) != is_guest)
	at("Camera3D").position.x = 4 * player


func _protect() -> void:
	var menu := await _alone(snippet("safety", "unblock_everyone"))
	var host: SyncedAvatar.Body = at("SyncedAvatar").get_avatar(1)
	if is_guest:
		SyncedSession.moderation.set_player_blocked(1)
		await until("the host is hidden", func() -> bool: return not host.visible)
		menu.unblock_everyone()
		await until("the host is back", func() -> bool: return host.visible)
	var waiter := await _alone(snippet("away", "is_everyone_ready"))
	check("a present player is waited for", not waiter.is_everyone_ready([player]))
	await meet()
	if is_guest:
		await sleep(2.0)
	else:
		await until("an absent one is not", waiter.is_everyone_ready.bind([1]))
	await all_see("the guest is back", func() -> bool: return SyncedSession.get_state() == SyncedSession.STATE_JOINED and not SyncedSession.is_away(GUEST))


func _spawn() -> void:
	var waves := await add("Waves", build(snippet("host_and_identity", "start_wave"), {SyncedSpawner = spawner()}))
	waves.start_wave()
	await all_see("only the host spawns", func() -> bool: return enemies().size() == 1)


func _port() -> void:
	var settings := {confirmed_properties = ["is_open"], write_access = ANYONE}
	var chest := await add("Chest", build(patched("porting", "is_open"), {Lid = Node3D.new(), SyncedNode = synced(settings)}))
	if is_guest:
		chest.open()
	await all_see("the lid opens", func() -> bool: return chest.get_node("Lid").rotation.x < -1.9)

	var children := {Confetti = CPUParticles3D.new(), SyncedNode = synced({confirmed_properties = ["score"]})}
	var goal := await add("Goal", build(patched("porting", "Confetti", "var score := 0"), children))
	goal._on_goal_body_entered(null)
	await all_see("the goal counts once", func() -> bool: return goal.score == 1)

	var hunter := build(patched("porting", "prey"), {SyncedNode = synced({live_properties = ["transform"]})})
	hunter.position = Vector3(9, 1.6, 0)
	await add("Hunter", hunter)
	await all_see("the hunter gets the guest", func() -> bool: return hunter.position.distance_to(Vector3(8, 1.6, 0)) < 0.05)

	var nest := await add("Nest", build(patched("porting", "enemy.tscn"), {SyncedNode = synced(), SyncedSpawner = spawner()}))
	nest._on_wave_timer_timeout()
	await all_see("one more enemy appears", func() -> bool: return enemies().size() == 2)
	if not is_guest:
		enemies()[1].queue_free()
	await all_see("and is freed for all", func() -> bool: return enemies().size() == 1)


func _observe() -> void:
	if is_guest:
		var ping := await _alone(snippet("debugger", "get_ping_msec"))
		await until("the ping is known", func() -> bool: return ping.get_ping_msec() >= 80.0)
		var menu := await _alone(snippet("testing", "_on_unplug_pressed"))
		menu._on_bad_network_toggled(true)
		check("the network is bad", SyncedSession.debug.get_network_conditions().loss_percent == 2)
		menu._on_unplug_pressed()
	else:
		await until("the guest is cut off", SyncedSession.is_absent.bind(GUEST), 30.0)
	await meet()
	await all_see("and returns", func() -> bool: return SyncedSession.get_state() == SyncedSession.STATE_JOINED and not SyncedSession.is_away(GUEST))


## Adds a node only to this game.
func _alone(code: String) -> Node:
	var node := build(code)
	scene.add_child(node)
	await get_tree().process_frame
	return node


func _on_stage(code: String) -> Node:
	var sample := build(code)
	scene.set_script(sample.get_script())
	sample.free()
	return scene
