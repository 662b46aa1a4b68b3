extends "res://attachment_test.gd"
## Holds that end in unusual ways leave no thing owned, in the air or behind.

var _signals := []


func _test() -> void:
	await open("res://yard.tscn", false)
	await expect("Key", at("Hook"), at("Hook").position)
	await begin()
	await _tap()
	await _lose_a_hand()
	at("Hook").queue_free()
	await _expect_on_floor("Key")
	await _look_through_a_door()


func _tap() -> void:
	if player == 2:
		at("Apple/SyncedGrab").grab_confirmed.connect(_signals.append.bind("confirmed"), CONNECT_ONE_SHOT)
		at("Apple/SyncedGrab").grab_denied.connect(_signals.append, CONNECT_ONE_SHOT)
		take("Apple")
		at("Apple/SyncedGrab").release()
		await until("the grab is answered", func() -> bool: return not _signals.is_empty())
		check("the answer is %s" % [_signals], _signals == ["confirmed"])
		_signals.clear()
	await meet()
	await _expect_on_floor("Apple")


func _lose_a_hand() -> void:
	if player == 2:
		take("Plate", Vector3(0.5, 0, 0))
		hand.get_node("Holster").insert(at("Apple"))
	await expect("Plate", hand_of(2), Vector3(2.5, 1, 2))
	if player == 3:
		at("Plate/SyncedGrab").grab(hand.get_node("SyncedNode"))
		await at("Plate/SyncedGrab").grab_confirmed
	await meet()
	if player == 2:
		hand.queue_free()
	await expect("Plate", hand_of(3), Vector3(2.5, 1, 2), 0.01)
	await _expect_on_floor("Apple")


func _look_through_a_door() -> void:
	at("Key/SyncedGrab").stay_in_level = true
	if player == 3:
		at("Plate/Top").insert(at("Apple"))
		hand.get_node("Holster").insert(at("Key"))
	await expect("Key", hand_of(3).get_node("Holster"), Vector3(3, 1.5, 2))
	var old_hand := hand_of(3).get_instance_id()
	await meet()
	if player == 3:
		await open("res://house.tscn", false)
		await frames(3)
		await open("res://yard.tscn", false)
		spawn_hand()
	await until("the player is back", func() -> bool: return hand_of(3) and hand_of(3).get_instance_id() != old_hand)
	await expect("Plate", hand_of(3), Vector3(2.5, 1, 2), 0.01)
	await expect("Apple", at("Plate/Top"), Vector3(2.5, 1.08, 2), 0.01)
	await _expect_on_floor("Key")


func _expect_on_floor(path: String) -> void:
	await until(path + " lies free", func() -> bool:
		return at(path) and holder(path) == null and at(path).position.y < 0.2 and at(path + "/SyncedNode").get_owner_id() == 0, 20.0)
	await meet()
