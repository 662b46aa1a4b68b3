extends "res://attachment_test.gd"
## Sockets take released things, nest, filter, and have one winner.


func _test() -> void:
	await begin()
	await expect("Key", at("Hook"), at("Hook").position)
	check("the filter applies", not at("Bowl").can_insert(at("Key")) and at("Bowl").can_insert(at("Pear")))
	var contents := []
	at("Bowl").inserted.connect(func(thing: Node3D) -> void:
		check("the bowl was empty", contents.is_empty())
		contents.append(thing))
	at("Bowl").removed.connect(func(thing: Node3D) -> void: contents.erase(thing))
	var fruit: String = ["", "Apple", "Pear"][player - 1]
	if fruit:
		hand.position = at("Bowl").position + Vector3(0.2 * player - 0.5, 0, 0)
		take(fruit)
	await expect("Pear", hand_of(3), Vector3(0.1, 1, -3))
	var released_at := hand.position
	if fruit:
		at(fruit + "/SyncedGrab").release()
	await until("one is in the bowl, and the other on the floor", func() -> bool:
		return contents.size() == 1 and contents[0] == at("Bowl").get_content() \
				and absf(at("Apple").position.y + at("Pear").position.y - 1.05) < 0.03)
	if fruit and at("Bowl").get_content() != at(fruit):
		check("the loser drops from the hand", absf(at(fruit).position.x - released_at.x) < 0.05)
	await meet()

	if player == 1:
		take("Plate")
	await expect("Plate", hand_of(1), Vector3(1, 1, 2))
	if player == 2:
		check("another's holster is closed", not hand_of(1).get_node("Holster").can_insert(at("Key")))
		hand.position = Vector3(1, 1.15, 2)
		take("Key")
		at("Key/SyncedGrab").release()
	await expect("Key", at("Plate/Top"), Vector3(1, 1.08, 2))
	if player == 1:
		at("Plate/SyncedGrab").release()
	await expect("Key", at("Plate/Top"), Vector3(1, 0.13, 2), 0.05)
	if player == 3:
		at("Bowl").eject()
		at("Spawner").spawn("res://thing.tscn", {position = Vector3(7, 0.05, 0)})
	await until("both fruits lie on the floor", func() -> bool: return at("Apple").position.y + at("Pear").position.y < 0.3)
	await until("a spawned thing is free", func() -> bool: return at("Thing_3_2") and at("Thing_3_2/SyncedGrab").can_grab())
	await meet()
	if player == 2:
		take("Thing_3_2")
	await expect("Thing_3_2", hand_of(2), Vector3(1, 1.15, 2))
	if player == 3:
		await leave()
	await until("it goes with its maker", func() -> bool: return at("Thing_3_2") == null)
