extends "res://attachment_test.gd"
## Every game knows the holder, two players carry one thing, and the second one keeps it.


func _test() -> void:
	await begin()
	var grab: SyncedGrab = at("Plate/SyncedGrab")
	var events := []
	grab.grabbed.connect(func(by: SyncedNode) -> void: events.append(by.get_owner_id()))
	grab.released.connect(events.append.bind("released").unbind(2))
	await meet()
	if player == 2:
		take("Plate", Vector3(0.5, 0, 0))
	await expect("Plate", hand_of(2), Vector3(2.5, 1, 2))
	check("it is held", grab.is_held() and grab.get_holder_id() == 2 and grab.is_held_locally() == (player == 2))
	await meet()

	if player == 3:
		grab.grab(hand.get_node("SyncedNode"))
		hand.position.y += 0.5
	var own_end := Vector3(0.5 if player == 3 else -0.5, 0, 0)
	await until("it tilts, and the own end stays in the hand", func() -> bool:
		return at("Plate").basis.x.y > 0.44 and at("Plate").to_global(own_end).distance_to(hand_of(maxi(player, 2)).position) < 0.001)
	check("a third player cannot join", player != 1 or not grab.can_grab())
	await meet()
	if player == 2:
		grab.release()
	await expect("Plate", hand_of(3), Vector3(2.5, 1.5, 2))
	check("signals %s" % [events], events == [2, 3, "released"] and at("Plate/SyncedNode").get_owner_id() == 3)
	await meet()

	if player == 1:
		grab.grab(hand.get_node("SyncedNode"))
		hand.position.x -= 3.0
		await until("the host cannot pull it away", func() -> bool: return not grab.is_held_locally())
	await meet()
	await expect("Plate", hand_of(3), Vector3(2.5, 1.5, 2))

	if player == 3:
		take("Card")
	await expect("Card", hand_of(3), Vector3(3, 1.5, 2))
	if player == 3:
		await leave()
	else:
		await until("the things drop where they were", func() -> bool:
			return not grab.is_held() and at("Plate").position.distance_to(Vector3(2.5, 0.05, 2)) < 0.2)
		await get_tree().create_timer(1.5).timeout
		check("the card stays", at("Card").position.distance_to(Vector3(3, 1.5, 2)) < 0.001)
