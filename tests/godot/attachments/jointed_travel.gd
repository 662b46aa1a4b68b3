extends "res://attachment_test.gd"
## A guest takes two pistols with jointed slides to a level and on to the next: one of the level in
## its hand, and a spawned one in its holster. Player 3 has to find them in the first level's file.

const RAIL := Vector3(0, 0.11, 0)
const TRAVEL := 0.06


func _test() -> void:
	await open("res://armory.tscn")
	spawn_hand()
	if player == 1:
		at("Spawner").spawn("res://pistol.tscn", {position = Vector3(4, 0.05, 0)}, false)
	await until("both pistols rest", func() -> bool:
		var parts := all_of(&"things")
		return parts.size() == 4 and parts.all(func(part: Node) -> bool: return part.sleeping))
	await meet()
	if player == 2:
		hand.global_position = at("Pistol/Frame").global_position
		check("grabs the pistol", at("Pistol/Frame/SyncedGrab").grab(hand.get_node("SyncedNode")))
		await create_tween().tween_property(hand, "position", Vector3(2, 1, 2), 0.5).finished
		hand.get_node("Holster").insert(all_of(&"pistols")[1].get_node("Frame"))
	await _expect_pistols()
	if player == 3:
		await leave()
		await open("res://house.tscn", false)
	else:
		await until("that player has left", func() -> bool:
			return SyncedSession.get_players().size() == 2)
	await meet()
	if player == 2:
		await _enter("res://house.tscn")
	elif player == 1:
		await until("the pistols have left whole", func() -> bool: return all_of(&"things").is_empty())
		await _enter("res://house.tscn")
	await meet()
	if player == 3:
		SyncedSession.quick_start({port = port})
	await _expect_pistols()
	# This time, the others close the level before the holder does.
	if player != 2:
		await _enter("res://yard.tscn")
	await meet()
	if player == 2:
		await _enter("res://yard.tscn")
	await _expect_pistols()
	await _rack()


func _enter(level: String) -> void:
	await open(level, false)
	spawn_hand()


func _slide_of(pistol: Node) -> Vector3:
	return pistol.get_node("Frame").to_local(pistol.get_node("Slide").global_position) - RAIL


func _expect_pistols() -> void:
	await until("both pistols are there", func() -> bool:
		return all_of(&"pistols").size() == 2 and hand_of(2))
	var pistols := all_of(&"pistols")
	var spawned := pistols[1 - pistols.find(at("Pistol"))]
	await expect("Pistol/Frame", hand_of(2), Vector3(2, 1, 2))
	await expect("%s/Frame" % spawned.name, hand_of(2).get_node("Holster"), Vector3(2, 1.5, 2))
	await get_tree().create_timer(0.3).timeout
	for pistol: Node in all_of(&"pistols"):
		var slide := _slide_of(pistol)
		var gap := slide.distance_to(Vector3.RIGHT * clampf(slide.x, 0, TRAVEL))
		check("the slide of %s is at %s" % [pistol.name, slide], gap < 0.01)
	await meet()


## The rail has the limits that it was built with.
func _rack() -> void:
	for end: Array in [[-PI / 2, TRAVEL], [PI / 2, 0.0]]:
		if player == 2:
			await create_tween().tween_property(hand, "rotation:z", end[0], 0.5).finished
		await until("the slide falls to its stop", func() -> bool:
			var gap := _slide_of(at("Pistol")).distance_to(Vector3(end[1], 0, 0))
			return absf(hand_of(2).rotation.z - end[0]) < 0.01 and gap < 0.01)
		await meet()
