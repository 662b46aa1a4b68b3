extends "res://addons/synced_node/testing/player_test.gd"
## The first player catches balls that its own game simulates. The second must not see them fly on
## through the hand.

const HAND := Vector3(0, 1.5, 0)


func _test() -> void:
	await open("res://court.tscn")
	var ball: RigidBody3D = scene.get_node("Ball")
	var hand: Node3D = (
		scene.get_node("Spawner").spawn("res://hand.tscn", {position = HAND}) if player == 1 else null
	)
	for pitch in 8:
		await meet()
		if hand:
			await _catch(ball, hand.get_node("SyncedNode"))
			continue
		var past := 0.0
		var timer := get_tree().create_timer(2.0)
		while timer.time_left > 0.0:
			# Tweens run last in a frame, so this is what the frame draws.
			await create_tween().tween_interval(0.0).finished
			past = maxf(past, HAND.x - ball.position.x)
		check("the ball is seen %.2f m past the hand" % past, past < 0.5)


func _catch(ball: RigidBody3D, hand: SyncedNode) -> void:
	var grab: SyncedGrab = ball.get_node("SyncedGrab")
	grab.release()
	ball.get_node("SyncedNode").request_ownership()
	ball.position = HAND + Vector3(7, 0, 0)
	ball.get_node("SyncedNode").teleport()
	ball.linear_velocity = Vector3(-8.75, 3.92, 0)
	# A ball that has passed the hand within one long frame is not caught there.
	while ball.position.x > HAND.x + 1.5:
		await get_tree().process_frame
	ball.position = HAND
	grab.grab(hand)
