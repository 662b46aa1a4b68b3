extends "res://attachment_test.gd"
## A guest takes a plate with a spawned thing on it, and a key in its holster, to a level and back.

const SPAWNED := "Thing_2_2"


func _test() -> void:
	await begin()
	if player == 2:
		take("Plate")
		at("Plate/Top").insert(at("Spawner").spawn("res://thing.tscn"))
		hand.get_node("Holster").insert(at("Key"))
	await _expect_luggage(5)
	# This player will have to find the things in the file of the first level.
	if player == 3:
		await leave()
		await open("res://house.tscn", false)
	else:
		# The yard's round would not end with a player who leaves it last by leaving the session.
		await until("that player has left", func() -> bool: return SyncedSession.get_players().size() == 2)
	await meet()

	if player == 2:
		await _enter("res://house.tscn")
	elif player == 1:
		await until("the things have left", func() -> bool: return all_of(&"things").size() == 2)
		await _enter("res://house.tscn")
	await meet()
	if player == 3:
		SyncedSession.quick_start({port = port})
	await _expect_luggage(4)

	if player == 1:
		await _enter("res://yard.tscn")
		await until("the new round has its own plate", func() -> bool: return at("Plate/SyncedNode").is_authority())
	await meet()
	if player != 1:
		await _enter("res://yard.tscn")
	await _expect_luggage(7, "2")

	await _restart()
	await expect("Key", at("Hook"), at("Hook").position)
	await expect("Plate", null, Vector3(1, 0.05, 0), 0.02)
	check("the round has its own things", all_of(&"things").size() == 4)
	await meet()
	if player == 2:
		await _leave_things_behind()
	await _restart()
	await until("only the apple returns", func() -> bool: return at("Apple") and not at("Pear"))
	if player == 2:
		await _find_pear()
	await meet()


func _restart() -> void:
	await meet()
	var old := scene.get_instance_id()
	await meet()
	if player == 1:
		SyncedSession.change_level("res://yard.tscn")
	await until("the level restarts", func() -> bool: return scene and scene.get_instance_id() != old)


## Only the pear is saved.
func _leave_things_behind() -> void:
	spawn_hand()
	take("Pear")
	hand.get_node("Holster").insert(at("Apple"))
	await _until_carried()
	await _enter("res://house.tscn")
	hand.position.x = 30 # Beyond the floor, nothing comes to rest.
	await _until_carried()
	hand.get_node("Holster").eject()
	at("Pear/SyncedGrab").release()
	at("Pear").linear_velocity = Vector3.ZERO
	await until("the pear falls", func() -> bool: return at("Pear").position.y < 0 and not at("Pear/SyncedNode").is_pending())
	await _enter("res://yard.tscn")
	await until("this round lacks the fruit", func() -> bool: return not at("Apple") and not at("Pear"))


func _find_pear() -> void:
	await _enter("res://house.tscn")
	await until("the pear is where it was left", func() -> bool: return at("Pear") and at("Pear").position.x > 20)
	var height: float = at("Pear").position.y
	await until("it falls on", func() -> bool: return at("Pear").position.y < height - 0.5)
	check("the apple has ended with the round of the house", not at("Apple"))


func _until_carried() -> void:
	await until("the fruit is carried", func() -> bool:
		return ["Pear", "Apple"].all(func(path: String) -> bool:
			return holder(path) and not at(path + "/SyncedNode").is_pending() \
					and at(path).global_position.distance_to(hand.position) < 1))


func _enter(level: String) -> void:
	await open(level, false)
	spawn_hand()


## A thing gets a `suffix` in a level that has one of the same name.
func _expect_luggage(count: int, suffix := "") -> void:
	var plate := "Plate" + suffix
	await until("the plate is there", func() -> bool: return at(plate) and hand_of(2))
	await expect(plate, hand_of(2), Vector3(2, 1, 2))
	await expect(SPAWNED, at(plate + "/Top"), Vector3(2, 1.08, 2))
	await expect("Key" + suffix, hand_of(2).get_node("Holster"), Vector3(2, 1.5, 2))
	check("%d things: %s" % [count, all_of(&"things")], all_of(&"things").size() == count)
	await meet()
