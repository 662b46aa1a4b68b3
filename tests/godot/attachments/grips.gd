extends "res://attachment_test.gd"
## Grip points, two hands on one thing, hidden holders, and players who hold on to each other.

var _avatars: SyncedAvatar
var _camera := Camera3D.new()
var _output := Output.new()


func _test() -> void:
	OS.add_logger(_output)
	await open("res://yard.tscn", false)
	_camera.position = Vector3(player, 1.6, 4)
	scene.add_child(_camera)
	_avatars = SyncedAvatar.new()
	_avatars.animate_hands = false
	_avatars.voice_enabled = false
	scene.add_child(_avatars, true)
	for place: Vector3 in [Vector3(0.02, 0, 0.2), Vector3(0, 0, -0.2)]:
		var marker := Marker3D.new()
		marker.transform = Transform3D(Basis(Vector3.UP, 0.3), place)
		at("Plate").add_child(marker, true)
		at("Plate/SyncedGrab").grip_points.append(at("Plate/SyncedGrab").get_path_to(marker))
	var pole: RigidBody3D = load("res://thing.tscn").instantiate()
	pole.name = "Pole"
	pole.position = Vector3(2, 0.05, 3.5)
	pole.get_node("Shape").shape = BoxShape3D.new()
	pole.get_node("Shape").shape.size = Vector3(2, 0.1, 0.1)
	pole.get_node("SyncedGrab").auto_grab = true
	scene.add_child(pole)
	await _join_with_full_hands()
	await _snap()
	await _aim()
	await _reach_for_a_shape()
	await _hide()
	await _hold_on()
	check("nothing was reported: %s" % [_output.problems], _output.problems.is_empty())
	await _leave_a_socket_behind()


func _right(who := player) -> Node3D:
	return _avatars.get_avatar(who).right_hand


func _left(who := player) -> Node3D:
	return _avatars.get_avatar(who).left_hand


func _all_see(what: String, condition: Callable) -> void:
	await until(what, condition, 20.0)
	await meet()


func _is_at(path: String, wanted: Transform3D) -> bool:
	var off: Transform3D = wanted.affine_inverse() * at(path).global_transform
	return off.origin.length() < 0.003 and off.basis.get_rotation_quaternion().get_angle() < 0.01


func _join_with_full_hands() -> void:
	await until("there is an offline avatar", func() -> bool: return _avatars.get_avatar() != null)
	if player == 2:
		hand = _avatars.get_avatar().right_hand
		take("Apple")
	await frames(5)
	var lowest := [INF, INF]
	var watch := func() -> void:
		lowest[0] = minf(lowest[0], at("Key").position.y)
		lowest[1] = minf(lowest[1], at("Apple").linear_velocity.y)
	get_tree().process_frame.connect(watch)
	for who in range(1, players + 1):
		if player == who:
			SyncedSession.quick_start({port = port})
			await until("joined", SyncedSession.is_joined)
		await meet()
	await _all_see("all avatars are there", func() -> bool: return _avatars.get_avatars().size() == players)
	hand = _right()
	await expect("Apple", _right(2), _right(2).global_position)
	get_tree().process_frame.disconnect(watch)
	check("nothing has fallen: %s" % [lowest], lowest[0] > 0.99 and (player != 2 or lowest[1] > -0.1))
	if player == 2:
		at("Apple/SyncedGrab").release()


func _snap() -> void:
	var grip: Transform3D = at("Plate/Marker3D").transform
	for mirror: Transform3D in [Transform3D.IDENTITY, Transform3D.FLIP_X]:
		var taker := _right(2) if mirror == Transform3D.IDENTITY else _left(2)
		if player == 2:
			hand = taker
			hand.rotation.y = 1.0
			take("Plate", Vector3(0, 0.05, -0.15))
		await _all_see("the plate sits at its nearest grip point", func() -> bool:
			return holder("Plate") == taker and _is_at("Plate", taker.global_transform * (mirror * grip * mirror).inverse()))
		if player == 2:
			at("Plate/SyncedGrab").release()
	if player == 3:
		var place := func(by: SyncedNode) -> void: at("Pear").global_transform = by.get_root().global_transform
		at("Pear/SyncedGrab").grabbed.connect(place, CONNECT_ONE_SHOT)
		take("Pear", Vector3(0.1, 0.05, 0))
	await expect("Pear", _right(3), _right(3).global_position)


func _aim() -> void:
	await _all_see("the plate is free", func() -> bool: return holder("Plate") == null)
	var grabs := []
	at("Plate/SyncedGrab").grabbed.connect(func(by: SyncedNode) -> void: grabs.append(by.get_root()))
	await meet()
	if player == 2:
		hand = _right()
		hand.rotation = Vector3.ZERO
		take("Plate", Vector3(0, 0, -0.2))
		_left().global_position = at("Plate/Marker3D2").global_position
		at("Plate/SyncedGrab").grab(_left().get_node("SyncedNode"))
		_left().global_position = hand.global_position + Vector3(0, 0.5, -0.3)
	await _all_see("it stays in the first hand, and points at the second", func() -> bool:
		var first: Vector3 = at("Plate/Marker3D").global_position
		return first.distance_to(_right(2).global_position) < 0.003 and _left(2).position.y > 1.3 \
				and (at("Plate/Marker3D2").global_position - first).angle_to(_left(2).global_position - first) < 0.01)
	check("both hands were announced: %s" % [grabs], grabs == [_right(2), _left(2)])
	await meet()
	if player == 2:
		at("Plate/SyncedGrab").release_hand(hand.get_node("SyncedNode"))
	await _all_see("the second hand keeps it at its own grip point", func() -> bool:
		return holder("Plate") == _left(2) and at("Plate/Marker3D2").global_position.distance_to(_left(2).global_position) < 0.003)
	if player == 2:
		at("Plate/SyncedGrab").release()


func _controller(position: Vector3) -> XRControllerTracker:
	var tracker := XRControllerTracker.new()
	tracker.name = &"left_hand"
	var pose := Transform3D(Basis(), _avatars.get_avatar().to_local(position))
	tracker.set_pose(&"default", pose, Vector3.ZERO, Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)
	tracker.set_input(&"grip", 0.0)
	XRServer.add_tracker(tracker)
	await until("the hand follows the controller", func() -> bool: return _left().global_position.distance_to(position) < 0.003)
	await frames(3)
	tracker.set_input(&"grip", 1.0)
	await until("the grip is closed", func() -> bool: return _left().get_node("SyncedNode").get_controls().grip > 0.9)
	await frames(3)
	return tracker


func _reach_for_a_shape() -> void:
	var pole: RigidBody3D = at("Pole")
	if player == 2:
		for height: float in [0.3, 0.2]:
			var tracker := await _controller(pole.position + Vector3(0.9, height - 0.05, 0))
			check("the reach counts from the shape", pole.get_node("SyncedGrab").is_held() == (height == 0.2))
			pole.get_node("SyncedGrab").release()
			XRServer.remove_tracker(tracker)
	await meet()


func _hide() -> void:
	if player == 1:
		_avatars.get_avatar(3).hide()
	if player == 3:
		take("Card")
	await expect("Card", _right(3), _right(3).global_position)
	await frames(2)
	check("only the thing of a hidden player is hidden", at("Card").visible == (player != 1))
	await meet()
	if player == 3:
		at("Card/SyncedGrab").release()
	await _all_see("it appears when it is released", func() -> bool: return at("Card").visible and not holder("Card"))
	_avatars.get_avatar(3).show()


func _hold_on() -> void:
	if player == 2:
		check("consent is needed", not _avatars.hold_on(_right(), _right(3)))
	await meet()
	_avatars.can_be_held = player != 1
	await _all_see("the consent is known", func() -> bool: return _avatars.get_avatar(3).can_be_held and _avatars.get_avatar(2).can_be_held)
	var rider := _avatars.get_avatar(2)
	var tracker: XRControllerTracker
	if player == 2:
		tracker = await _controller(_right(3).global_position + Vector3(0.05, 0, 0))
	await _all_see("a grip holds on", func() -> bool: return rider.synced.get_holder() == _right(3))
	if player == 3:
		check("the holder cannot hold on to the rider", not _avatars.hold_on(_right(), _right(2)))
		_right().rotation = Vector3(1, 1, 0)
		create_tween().tween_property(_camera, "position:x", 6.0, 2.0)
		create_tween().tween_property(_right(), "position:y", 1.85, 2.0)
	var widest := [0.0]
	await _all_see("the rider is carried along, upright", func() -> bool:
		widest[0] = maxf(widest[0], _left(2).global_position.distance_to(_right(3).global_position))
		return rider.global_position.distance_to(Vector3(5, 1, 4)) < 0.01 and rider.global_basis.y.y > 0.9999)
	check("the hands stay together: %.2f m" % widest[0], widest[0] < 0.08)
	if player == 3:
		_avatars.can_be_held = false
	await _all_see("the rider is let go, and comes down", func() -> bool:
		return rider.synced.get_holder() == null and rider.global_position.distance_to(Vector3(5, 0, 4)) < 0.01)
	if player == 2:
		XRServer.remove_tracker(tracker)


func _leave_a_socket_behind() -> void:
	if player == 2:
		at("Card").position = at("Car/Seat").global_position
		at("Card/SyncedNode").attach(at("Car/Seat"), true)
		at("Card").position.x += 7.0
		await until("the clamped offset is reported", func() -> bool: return not _output.problems.is_empty())
		await frames(10)
		check("once: %s" % [_output.problems], _output.problems.size() == 1 and "7.0 m from its holder" in _output.problems[0])
