extends "res://attachment_test.gd"
## A guest puts a thing down, and moves the hand away at once. The thing stays for the others.

## The log alone would end the hold half a round trip late, which is 30 cm of the hand's way.
const ROUND_TRIP_MSEC := 600
const HAND_M_S := 1.0


func _test() -> void:
	await begin()
	var place: Vector3 = at("Apple").position
	if player == 2:
		SyncedSession.debug.set_network_conditions({round_trip_msec = ROUND_TRIP_MSEC})
		hand.position = place
		take("Apple")
	await expect("Apple", hand_of(2), place, 0.01)
	await get_tree().create_timer(1.0).timeout
	await meet()
	if player == 2:
		# No tick streams the thing before the hand has left.
		Engine.physics_ticks_per_second = 1
		at("Apple/SyncedGrab").release()
		create_tween().tween_property(hand, "position:z", place.z + HAND_M_S, 1.0)
	var farthest := 0.0
	while hand_of(2).position.z < place.z + 0.9 * HAND_M_S:
		await frames(1)
		farthest = maxf(farthest, at("Apple").position.z - place.z)
	check("the thing has not followed the hand: %.2f m" % farthest, farthest < 0.15)
	await meet()
