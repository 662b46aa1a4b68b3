extends "res://mechanism_test.gd"
## Hands pull a door, its knob, a drawer, a lever and a wheel, alone and together.


func _test() -> void:
	await build()
	# Offline, where any hand can grab.
	spawn_hand()
	await _turn("Door", 3, Vector3(0.4, 0, 0), -0.5, 0)
	await join(1)
	await join(2)
	await _turn("Door", 2, Vector3(0.4, 0, 0), -1.2, 2)
	await _turn("Knob", 1, Vector3.ZERO, 0.6, 2)
	await _slide_and_tilt()
	await _flip_and_lock()
	await _carry_loose_parts()
	await _turn_together()
	await _fight()
	await _tear_off()
	await _use_both_hands()
	await _lack_a_joint()


## The player pulls the door to an angle. The first [param count] players see that.
func _turn(path: String, who: int, point: Vector3, angle: float, count: int) -> void:
	if player == who:
		await grip(path, point)
		await pull(path, 0.9 * absf(angle - at("Door").rotation.y), around(HINGE, Vector3.UP, angle - at("Door").rotation.y))
	if player == who or player <= count:
		await until("the door follows " + path, func() -> bool: return absf(at("Door").rotation.y - angle) < 0.02)
	await meet()
	if player == who:
		# A door that is released while it swings would keep moving.
		await until("the door stands still", func() -> bool: return at("Door").angular_velocity.length() < 0.01)
		at(path + "/SyncedGrab").release()
	await expect_same_rest(["Door", "Knob"], count)
	check("it stays where it was left", player > count or absf(at("Door").rotation.y - angle) < 0.05)
	check_gaps()


func _slide_and_tilt() -> void:
	if player == 2:
		await grip("Drawer", Vector3(0.25, 0, 0))
		var from := hand.global_position
		await pull("Drawer", 0.35, func(share: float) -> Vector3: return from + Vector3(0.35 * share, 0, 0))
		hand.global_position += Vector3(0.25, 0.2, 0)
		await get_tree().create_timer(0.5).timeout
		check("the drawer stops at its limit", absf(at("Drawer").position.x - RAIL.x - 0.4) < 0.02)
		at("Drawer/SyncedGrab").release()
		await grip("Lever", Vector3(0, 0.25, 0))
		await pull("Lever", 0.6, around(FULCRUM, Vector3.BACK, 1.2))
		# The lever is let go in motion.
		hand.global_position = around(FULCRUM, Vector3.BACK, -0.3).call(1.0)
		await frames(4)
		at("Lever/SyncedGrab").release()
	await meet()
	await expect_same_rest(["Drawer", "Lever"], 2)
	check_gaps()


func _flip_and_lock() -> void:
	if player == 2:
		await grip("Switch", Vector3(0, 0.03, 0))
		hand.position.x += 0.08
		await until("the switch is at its stop", func() -> bool: return at("Switch").rotation.z < -0.4)
		await frames(20)
		at("Switch/SyncedGrab").release()
		await grip("Drawer", Vector3.ZERO)
	await meet()
	await expect_same_rest(["Switch"], 2)
	check("it stays there: %.2f" % at("Switch").rotation.z, player == 3 or at("Switch").rotation.z < -0.3)
	at("Drawer").freeze = true
	if player == 2:
		await frames(10)
		hand.position.y += 0.6
		await until("a locked drawer resists", func() -> bool: return not at("Drawer/SyncedGrab").is_held())
		check("and stays locked", at("Drawer").freeze)
	await meet()
	at("Drawer").freeze = false
	check_gaps()


## A body on a joint stays with the held one, also in a teleport. The lamp is carried with the charm
## below it in the tree, and the stick is pulled, because its ball is heavier.
func _carry_loose_parts() -> void:
	for paths: Array in [["Stick", "Ball"], ["Lamp", "Lamp/Charm"]]:
		if player == 2:
			await grip(paths[0], Vector3.ZERO)
			var farthest := 0.0
			var fastest := 0.0
			for tick in 80:
				hand.position += Vector3(0, 0, 3) if tick == 60 else Vector3.UP * 0.01
				await get_tree().physics_frame
				await frames(1)
				# Godot has kept the nested bodies in motion until the grab.
				if tick < 20:
					continue
				if tick < 60 or tick > 63:
					farthest = maxf(farthest, at(paths[0]).global_position.distance_to(at(paths[1]).global_position))
				fastest = maxf(fastest, at(paths[1]).linear_velocity.length())
			check("%s stay together: %.2f m, %.1f m/s" % [paths, farthest, fastest], farthest < 0.5 and fastest < 10.0)
			check("and in the hand", at(paths[0] + "/SyncedGrab").is_held())
			at(paths[0] + "/SyncedGrab").release()
		await meet()
	# Godot never lets nested bodies rest.
	at("Ring").free()
	at("Lamp").freeze = true


func _turn_together() -> void:
	for who: int in [1, 2]:
		if player == who:
			await grip("Wheel", Vector3(RIM if who == 1 else -RIM, 0, 0))
			await until("the grab is confirmed", func() -> bool: return not at("Wheel/SyncedNode").is_pending())
		await meet()
	await get_tree().create_timer(0.5).timeout
	await meet()
	if player < 3:
		await pull("Wheel", RIM * (TAU + 1.0), around(AXLE, Vector3.BACK, TAU + 1.0))
	await meet()
	await join(3)
	await until("a late joiner sees the held wheel", func() -> bool: return absf(at("Wheel").rotation.z - 1.0) < 0.03)
	await until("and the door", func() -> bool: return absf(at("Door").rotation.y - 0.6) < 0.05)
	if player == 3:
		widest_gap = 0.0
	await meet()
	if player < 3:
		at("Wheel/SyncedGrab").release()
	await expect_same_rest(["Wheel", "Door", "Knob", "Drawer", "Lever"])
	check_gaps()


## Two guests pull the door and its knob in opposite directions, and shake them.
func _fight() -> void:
	var path: String = ["", "Door", "Knob"][player - 1]
	if path:
		await grip(path, Vector3(0.4, 0, 0) if player == 2 else Vector3.ZERO)
	await meet()
	var from := hand.global_position
	var normal: Vector3 = at("Door").basis.z * (1 if player == 2 else -1)
	var fastest := 0.0
	for frame in 150:
		hand.global_position = from + normal * minf(frame * 0.01, 0.3) + Vector3.UP * 0.15 * sin(frame * 0.4) * float(frame < 100)
		fastest = maxf(fastest, at("Door").linear_velocity.length())
		await get_tree().process_frame
	check("the door is not launched: %.1f m/s" % fastest, fastest < 5.0)
	await meet()
	if path:
		at(path + "/SyncedGrab").release()
	await expect_same_rest(["Door", "Knob"])
	check_gaps()


func _tear_off() -> void:
	if player == 3:
		await grip("Door", Vector3(0.4, 0, 0))
		var releases := []
		at("Door/SyncedGrab").released.connect(func(_linear: Vector3, _angular: Vector3) -> void: releases.append(true))
		hand.global_position.y += 0.7
		await until("a hand that leaves lets go", func() -> bool: return releases.size() == 1 and not at("Door/SyncedGrab").is_held())
	await meet()
	await expect_same_rest(["Door", "Knob"])
	check_gaps()


func _use_both_hands() -> void:
	var angle: float = at("Wheel").rotation.z
	if player == 2:
		var other: Node3D = at("Spawner").spawn("res://hand.tscn", {position = at("Wheel").to_global(Vector3(0, RIM, 0))})
		await grip("Wheel", Vector3(0, -RIM, 0))
		at("Wheel/SyncedGrab").grab(other.get_node("SyncedNode"))
		# One hand stays, so the wheel turns half as far as the other.
		other.global_position = AXLE + (other.global_position - AXLE).rotated(Vector3.BACK, 0.8)
	await until("both hands pull", func() -> bool: return absf(angle_difference(angle, at("Wheel").rotation.z) - 0.4) < 0.05)
	await meet()
	if player == 2:
		# The wheel outlasts its holder.
		await leave()
		SyncedSession.quick_start({port = port})
		await until("joined again", SyncedSession.is_joined)
	await meet()
	await expect_same_rest(["Wheel"])
	check("nothing was reported: %s" % [output.problems], output.problems.is_empty())


func _lack_a_joint() -> void:
	if player == 3:
		add_joint(PinJoint3D.new(), "Nail", at("Apple").transform, "Apple")
		await grip("Apple", Vector3.ZERO)
	else:
		await until("the missing joint is reported", func() -> bool:
			return output.problems.any(func(problem: String) -> bool: return "Apple" in problem and "joint" in problem))
	await meet()
	if player == 3:
		at("Nail").free()
		await frames(10)
		hand.position.y = 1.0
	await expect("Apple", hand_of(3), Vector3(2, 1, 0), 0.01)
