extends "res://recipe_test.gd"
## Player 1 is the host, and player 2 a guest. They play each recipe in both roles, and then player 3
## joins. With a Server URL they meet in a room, which the host leaves at the end.

var _has_server: bool = ProjectSettings.get_setting("synced_node/rooms/server_url", "") != ""


func _test() -> void:
	await begin()
	if player == 1 and not _has_server:
		SyncedSession.host({port = port})
		await SyncedSession.session_joined
	await _invite(1, 2)
	await picture("invitation")
	if player == 2:
		get_tree().process_frame.connect(at("SyncedAvatar").wave)
	await picture("avatar")
	if player == 2:
		get_tree().process_frame.disconnect(at("SyncedAvatar").wave)
	await _cook(2, 1)
	await _cook(1, 2)
	await _finish_round()
	await _vote()
	await _watch()
	await _shoot(1)
	await _shoot(2)
	await _fence()
	await _shoot_arrow(1)
	await _shoot_arrow(2)
	await _box()
	await _open_and_turn()
	await _use_own_tools()
	await _align()
	await _race_for_seat()
	await _ride(1, 2)
	await _stand_up()
	await _ride(2, 1)
	await _join_late()
	await _scrap_cart()
	await _go_on()


func _invite(sender: int, friend: int) -> void:
	var field: LineEdit = at("Friends/LineEdit")
	if player == sender:
		at("Friends/Button").pressed.emit()
		await until("there is an invitation", func() -> bool: return field.text != "", 30.0)
	var invitation: String = await value_of(sender, field.text)
	if player == friend:
		field.text_submitted.emit(invitation)
	await all_see("the friend is here", func() -> bool: return at("SyncedAvatar").get_avatars().size() == friend)


func _fetch(who: int) -> Node3D:
	await all_see("there is one tomato, in the supply", func() -> bool:
		return get_tree().get_nodes_in_group("food") == [at("Supply").get_content()])
	var tomato: Node3D = at("Supply").get_content()
	await meet()
	if player == who:
		await take(tomato)
	await all_see("the tomato is held", func() -> bool: return tomato.get_node("SyncedGrab").get_holder_id() == who)
	return tomato


func _cook(giver: int, cook: int) -> void:
	if player == cook:
		await take(at("Knife"))
		await reach(Vector3(0, 0, 1.7), PI)
	var tomato := await _fetch(giver)
	if giver == 1:
		await picture("socket")
	if player == giver:
		await reach(Vector3(0, 0, 2.15))
	await all_see("it is held out", func() -> bool: return tomato.global_position.distance_to(Vector3(0, 1.3, 2.15)) < 0.03)
	await picture("handing_over")
	if player == cook:
		await reach(Vector3(0, 0, 2), PI)
	await all_see("it is cut in the other's hand", func() -> bool: return tomato.is_cut)
	if player == cook:
		await stand(-2, 2)
		# The hand comes to rest, so that the knife is not thrown.
		await get_tree().create_timer(0.15).timeout
		await tap(KEY_E)
	# A hand that the giver still sees far away would lose its grip.
	var hand: Node3D = at("SyncedAvatar").get_avatar(cook).right_hand if player < 3 else null
	await all_see("the cook has gone", func() -> bool: return hand.global_position.x < -1.5)
	if player == cook:
		await stand(0, 1.65, PI)
	await all_see("the cook is back", func() -> bool: return hand.global_position.x > -0.3)
	if player == cook:
		await take(tomato, PI)
		await until("the grab is confirmed", func() -> bool: return not tomato.get_node("SyncedNode").is_pending())
	await meet()
	if player == giver:
		await tap(KEY_E)
		await stand(-0.9, 0.5, -1.0)
	await all_see("it is handed over", func() -> bool: return tomato.get_node("SyncedNode").get_owner_id() == cook)
	await _serve(cook, cook)


func _serve(who: int, score: int) -> void:
	if player == who:
		await reach(at("Plate").position + Vector3(0, 0, 0.18), -0.3)
	if score == 2:
		await picture("npc")
		await picture("round_timer")
	if player == who:
		await tap(KEY_E)
	await all_see("the customer has eaten", func() -> bool: return at("Round").score == score and at("Plate").get_content() == null)


func _end_phase() -> void:
	if SyncedSession.is_joined() and SyncedSession.is_host():
		at("Round").ends_usec = SyncedSession.get_session_time_usec() + 100_000


func _finish_round() -> void:
	_end_phase()
	await all_see("the round is rewarded", func() -> bool: return at("Progress").text == "Coins: 20   Best: 2" and not at("Round").is_playing)
	await picture("saved_progress")
	var held: WeakRef = weakref(await _fetch(2))
	_end_phase()
	await all_see("a new round empties the guest's hand", func() -> bool: return at("Round").score == 0 and held.get_ref() == null)


func _vote() -> void:
	await all_see("a hand with only a hit shape hangs down", func() -> bool: return me.left_hand.position.y < 1.0)
	at("SyncedAvatar").animate_hands = false
	if player < 3:
		await stand(-2.7 if player == 1 else -1.35, -2.6, -0.9 if player == 1 else 0.9)
		me.right_hand.rotate_x(1.8)
		me.right_hand.global_position = at("Poll").to_global(Vector3(-0.3, -0.15, 0.03))
	await all_see("simultaneous presses count", func() -> bool: return at("Poll/SubViewport/Soup").text == "Soup: 2")
	if player == 2:
		me.right_hand.global_position = at("Poll").to_global(Vector3(0.3, -0.15, 0.2))
		await until("the hand is off the panel", func() -> bool: return not at("Poll").overlaps_body(me.right_hand.get_node("HandShape")))
		me.right_hand.global_position.z -= 0.17
	await all_see("the other button works", func() -> bool: return at("Poll").salad == 1)
	await picture("panel")
	if player == 2:
		await stand(-1.8, -1.5)
		var click := InputEventMouseButton.new()
		click.button_index = MOUSE_BUTTON_LEFT
		click.pressed = true
		click.position = get_viewport().get_camera_3d().unproject_position(at("Poll").to_global(Vector3(0.2, 0.1, 0)))
		at("Friends").hide()
		get_viewport().push_input(click, true)
	await all_see("the mouse works", func() -> bool: return at("Poll").salad == 2)
	await stand(-1.3 if player == 1 else 1.5, -4, -0.5 if player == 1 else 0.5)
	at("SyncedAvatar").animate_hands = true


func _watch() -> void:
	var video: VideoStreamPlayer = at("Screen/Video")
	if player == 1:
		at("Screen").toggle()
	await all_see("the film plays", func() -> bool: return not video.paused and video.stream_position > 0.2)
	if player == 2:
		stall(0.6)
		await frames()
	await all_see("a stall is made up for", func() -> bool: return absf(video.stream_position - at("Screen").get_seconds()) < 0.2)
	await picture("shared_video")
	if player == 2:
		at("Screen").toggle()
	var moment: float = await value_of(2, at("Screen").from_seconds)
	await all_see("the guest has paused", func() -> bool: return video.paused and absf(video.stream_position - moment) < 0.2)


func _shoot(who: int) -> void:
	var before: String = await value_of(1, at("Target/Label3D").text)
	var is_hit := func() -> bool: return int(at("Target/Label3D").text) < int(before)
	if player == who:
		await take(at("Gun"), PI)
		await reach(Vector3(-4, 0, 2.4), PI)
		await get_tree().create_timer(0.2).timeout
		await (tap.bind(KEY_X) if who == 1 else _pull_trigger).call()
	await all_see("the target is hit", is_hit)
	await picture("gun")
	if player == who:
		await tap(KEY_E)
		await stand(-4, -3)
	# A hand's poses can overtake its release, so a free gun may still be shown where the hand went.
	await all_see("the gun has fallen", func() -> bool: return at("Gun/SyncedGrab").can_grab() and at("Gun").global_position.y < 0.3)


func _pull_trigger() -> void:
	var tracker := controller()
	tracker.set_input(&"trigger", 1.0)
	await frames(6)
	tracker.set_input(&"trigger", 0.0)
	await frames()
	XRServer.remove_tracker(tracker)


func _fence() -> void:
	var side := 1.0 if player == 1 else -1.0
	if player < 3:
		await take(at("Sword%d" % player))
		await stand(-4, 0.8 * side, 0.0 if player == 1 else PI)
	await meet()
	var lunge := func() -> void:
		var steps := create_tween()
		steps.tween_property(rig, "position", Vector3(-4 - 0.15 * side, 0, 0.3 * side), 0.3)
		steps.tween_property(rig, "position", rig.position, 0.2)
		await steps.finished
	for who: int in [1, 2]:
		var before: int = await value_of(1, at("Duel").hits.get(who, 0))
		var has_hit := func() -> bool: return at("Duel").hits.get(who, 0) > before
		if player == who:
			await lunge.call()
		await all_see("player %d has hit" % who, has_hit)
	at("SyncedAvatar").animate_hands = false
	me.right_hand.rotate_x(0.7)
	await picture("sword")
	at("SyncedAvatar").animate_hands = true
	if player < 3:
		await tap(KEY_E)


func _shoot_arrow(who: int) -> void:
	var has_stuck := func() -> bool:
		return scene.find_children("Arrow_*", "RigidBody3D", true, false).any(func(arrow: Node) -> bool:
			return arrow.get_node("SyncedNode").get_maker_id() == who and arrow.get_node("SyncedNode").get_holder() == at("Target"))
	if player == who:
		await take(at("Bow"), PI)
		await reach(Vector3(-4.2 + 0.14 * who, 0, 1.5), PI)
		await get_tree().create_timer(0.2).timeout
		await tap(KEY_X)
	await all_see("the arrow sticks in the target", has_stuck)
	await picture("bow")
	if player == who:
		await stand(-7, 0)
		await get_tree().create_timer(0.15).timeout
		await tap(KEY_E)
		await stand(-4, -3)
	await all_see("the bow has fallen", func() -> bool: return at("Bow/SyncedGrab").can_grab() and at("Bow").global_position.y < 0.3)


func _box() -> void:
	at("SyncedAvatar").animate_hands = false
	if player < 3:
		await stand(-7, -3.5 if player == 1 else -4.5, 0.0 if player == 1 else PI)
		me.right_hand.position = Vector3(0.25, 1.35, -0.25)
		me.left_hand.position = Vector3(-0.3, 1.35, -0.25)
	await meet()
	var punch := func() -> void:
		var steps := create_tween()
		steps.tween_property(me.right_hand, "position", Vector3(0, 1.6, -0.95), 0.2)
		# At a low frame rate, no frame would show the fist at its full reach.
		steps.tween_interval(0.2)
		steps.tween_property(me.right_hand, "position", me.right_hand.position, 0.2)
		await steps.finished
	for who: int in [1, 2]:
		var before: int = await value_of(1, at("Bout").punches.get(who, 0))
		var has_hit := func() -> bool: return at("Bout").punches.get(who, 0) > before
		if player == who:
			await punch.call()
		await all_see("player %d has punched" % who, has_hit)
	if player == 2:
		me.right_hand.position = Vector3(0.1, 1.5, -0.6)
	await picture("fists")
	at("SyncedAvatar").animate_hands = true


func _tool_of(who: int) -> Node3D:
	var tools := get_tree().get_nodes_in_group("tools").filter(func(tool: Node) -> bool:
		return tool.get_node("SyncedNode").get_owner_id() == who)
	return tools[0] if tools.size() == 1 else null


func _use_own_tools() -> void:
	await all_see("each player has one tool", func() -> bool: return _tool_of(1) and _tool_of(2))
	if player < 3:
		await take(_tool_of(player))
	await picture("own_tool")
	if player < 3:
		await tap(KEY_E)
	await all_see("a dropped tool stays reserved", func() -> bool:
		return [1, 2].all(func(who: int) -> bool:
			var grab: SyncedGrab = _tool_of(who).get_node("SyncedGrab") if _tool_of(who) else null
			return grab and not grab.is_held() and grab.can_grab() == (who == player)))


## The guest's headset has another origin and heading in the room than the host's.
func _align() -> void:
	var room := Transform3D(Basis(Vector3.UP, 0.8), Vector3(1.5, 0, -2)) if player == 2 else Transform3D()
	if player < 3:
		at("SyncedAvatar").animate_hands = false
		rig.global_transform = room * Transform3D(Basis(Vector3.UP, 1.2 * (3 - 2 * player)), Vector3(0.6 * (3 - 2 * player), 0, 0.5))
		for corner: Vector3 in [Vector3(0, 1.05, 0), Vector3(0, 1.05, -0.5)]:
			await frames()
			me.right_hand.global_position = room * corner
			at("SameRoom").touch()
		await frames()
		me.right_hand.global_position = room * Vector3(0, 1.05, 0.3)
	await all_see("hands that meet in the room meet in the game", func() -> bool:
		return at("SyncedAvatar").get_avatar(3 - player).right_hand.global_position.distance_to(room * Vector3(0, 1.05, 0.3)) < 0.01)
	await all_see("the other's body and voice are off", func() -> bool:
		return not at("SyncedAvatar").get_avatar(3 - player).humanoid.visible and SyncedSession.voice.get_player_volume(3 - player) == 0.0)
	at("SameRoom").set_process(false)
	for avatar: SyncedAvatar.Body in at("SyncedAvatar").get_avatars():
		avatar.humanoid.show()
	await picture("same_room")
	# The other steps use global positions.
	scene.transform = Transform3D()
	await stand(3 + player, 6)
	at("SyncedAvatar").animate_hands = true


func _race_for_seat() -> void:
	await meet()
	if player < 3:
		at("Cart").toggle_seat()
	await all_see("the seat is decided", func() -> bool: return not me.synced.is_pending())
	await all_see("only the winner sits there, and drives", func() -> bool:
		var driver: Node = at("Cart/Driver").get_content()
		return driver and (driver == me) == rig.global_position.is_equal_approx(at("Cart/Driver").global_position) and at("Cart/SyncedNode").get_owner_id() == driver.player_id)
	await _stand_up()


func _ride(driver: int, passenger: int) -> void:
	for seat: String in ["Driver", "Passenger"]:
		if player == (driver if seat == "Driver" else passenger):
			at("Cart").toggle_seat()
		await all_see("the seat is taken", func() -> bool: return at("Cart/" + seat).get_content() != null)
	var goal: float = await value_of(driver, at("Cart").position.z - 0.7)
	var is_there := func() -> bool: return at("Cart").position.z < goal
	if player == driver:
		var tracker := controller()
		tracker.set_input(&"primary", Vector2(0, driver - 1))
		await set_key(KEY_UP, driver == 1)
		await until("the cart drives", is_there)
		tracker.set_input(&"primary", Vector2.ZERO)
		await set_key(KEY_UP, false)
		XRServer.remove_tracker(tracker)
	await all_see("both ride along", func() -> bool: return is_there.call() and _are_seated())
	await picture("vehicle")


func _are_seated() -> bool:
	return [at("Cart/Driver"), at("Cart/Passenger")].all(func(seat: SyncedSocket) -> bool:
		return seat.get_content() and seat.to_local(seat.get_content().head.global_position).distance_to(Vector3(0, 1.6, 0)) < 0.05)


func _stand_up() -> void:
	if me.synced.get_holder():
		at("Cart").toggle_seat()
	await all_see("the cart is empty", func() -> bool:
		return at("Cart").my_seat == null and not at("Cart/Driver").get_content() and not at("Cart/Passenger").get_content())


func _scrap_cart() -> void:
	at("Cart").set_process(player != 2)  # The driver would ask for the cart again.
	await meet()
	if player == 1:
		at("Cart/SyncedNode").request_ownership()
		await until("the host owns the cart", at("Cart/SyncedNode").is_owner)
		at("Cart/SyncedNode").despawn()
	await all_see("the riders outlast the cart", func() -> bool:
		return not scene.has_node("Cart") and rig.is_inside_tree() and me.synced.get_holder() == null)


## The guest opens the door, and the host the drawer. Both then turn the wheel.
func _open_and_turn() -> void:
	at("SyncedAvatar").animate_hands = false
	if player < 3:
		await stand(4 - 0.4 * player, -7)
	if player == 1:
		await _pull(at("Drawer"), Vector3(0, 0, 0.2), Vector3(0, 0, 0.4))
	elif player == 2:
		# Something may have pushed the door ajar.
		var handle := Vector3(0.8, 0, 0)
		await _pull(at("Door"), handle, at("Door").position + Vector3(0.56, 0, 0.57) - at("Door").to_global(handle))
	await all_see("the door and the drawer are open", func() -> bool:
		return absf(at("Door").rotation.y + PI / 4) < 0.05 and absf(at("Drawer").position.z + 7.7) < 0.02 \
				and at("Door").angular_velocity.length() < 0.05)
	for thing: String in ["Door", "Drawer"]:
		at(thing + "/SyncedGrab").release()
	for who: int in [1, 2]:
		if player == who:
			var side := 1.0 if who == 1 else -1.0
			await stand(5 + 0.55 * side, -8.5, PI - 0.5 * side)
			await _pull(at("Wheel"), Vector3(0.3 * side, 0, 0), Vector3.ZERO)
		await meet()
	if player < 3:
		me.right_hand.global_position = at("Wheel").position + (me.right_hand.global_position - at("Wheel").position).rotated(Vector3.BACK, 0.6)
	await all_see("both turn the wheel", func() -> bool: return absf(at("Wheel").rotation.z - 0.6) < 0.03)
	await picture("mechanisms")
	at("Wheel/SyncedGrab").release()
	at("SyncedAvatar").animate_hands = true


## Grabs a body at one of its points, and moves the hand by some meters.
func _pull(body: Node3D, point: Vector3, by: Vector3) -> void:
	me.right_hand.global_position = body.to_global(point)
	await get_tree().create_timer(0.4).timeout
	check("grabs the " + body.name, body.get_node("SyncedGrab").grab(me.right_hand.get_node("SyncedNode")))
	await until("the grab is confirmed", func() -> bool: return not body.get_node("SyncedNode").is_pending())
	for step in 40:
		me.right_hand.global_position += by / 40
		await get_tree().physics_frame


func _join_late() -> void:
	await _invite(2, 3)
	var state := func() -> Array:
		return [at("Round").ends_usec, at("Duel").text, at("Target/Label3D").text, at("Screen").from_seconds]
	var expected: Array = await value_of(1, state.call())
	await all_see("the signs agree", func() -> bool: return state.call() == expected and [at("Poll").soup, at("Poll").salad] == [2, 2])
	await all_see("the film agrees", func() -> bool: return absf(at("Screen/Video").stream_position - expected[3]) < 0.2)
	await all_see("the riders are in their seats", _are_seated)
	await all_see("the late joiner has a tool too", func() -> bool: return _tool_of(1) and _tool_of(2) and _tool_of(3))
	await all_see("the door is still open", func() -> bool: return at("Door").rotation.y < -0.6)


func _go_on() -> void:
	await _fetch(3)
	await _serve(3, 1)
	# The customer is on its way home.
	var leaver := 1 if _has_server else 2
	if player == leaver:
		SyncedSession.leave()
		await SyncedSession.session_left
	await all_see("a player has left", func() -> bool: return SyncedSession.get_players().size() == 2)
	await all_see("and so has their tool", func() -> bool: return get_tree().get_nodes_in_group("tools").size() == 2)
	await _fetch(3)
	if player == 3:
		await reach(at("Plate").position)
		await tap(KEY_E)
	await all_see("the customer has come back", func() -> bool: return at("Round").score == 2)
	_end_phase()
	await all_see("each player has their own coins", func() -> bool: return at("Progress").coins == (20 if player == 3 else 40))
	if player == leaver:
		await open("res://main.tscn", false)
		if _has_server:
			await at("Friends").invite()
		await until("the progress is kept elsewhere", func() -> bool: return at("Progress").text == "Coins: 20   Best: 2")
