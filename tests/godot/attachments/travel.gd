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
		SyncedSession.leave()
		await SyncedSession.session_left
		await open("res://house.tscn", false)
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
		await until("the level has no second plate", func() -> bool: return all_of(&"things").size() == 2)
	await meet()
	if player != 1:
		await _enter("res://yard.tscn")
	await _expect_luggage(5)

	var old := scene.get_instance_id()
	await meet()
	if player == 1:
		SyncedSession.change_level("res://yard.tscn")
	await until("the level restarts", func() -> bool: return scene and scene.get_instance_id() != old)
	await expect("Key", at("Hook"), at("Hook").position)
	await expect("Plate", null, Vector3(1, 0.05, 0), 0.02)
	check("the round has its own things", all_of(&"things").size() == 4)


func _enter(level: String) -> void:
	await open(level, false)
	spawn_hand()


func _expect_luggage(count: int) -> void:
	await until("the plate is there", func() -> bool: return at("Plate") and hand_of(2))
	await expect("Plate", hand_of(2), Vector3(2, 1, 2))
	await expect(SPAWNED, at("Plate/Top"), Vector3(2, 1.08, 2))
	await expect("Key", hand_of(2).get_node("Holster"), Vector3(2, 1.5, 2))
	check("%d things: %s" % [count, all_of(&"things")], all_of(&"things").size() == count)
	await meet()
