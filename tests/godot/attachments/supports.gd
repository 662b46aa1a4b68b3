extends "res://mechanism_test.gd"
## What lies on a thing falls when a hand takes that away, and what is jointed to it stays in place.

const BOARD := Vector3(-3, 1, -6)


func _test() -> void:
	await build()
	for index: int in 2:
		_build_board(index)
	add_body("Frame", Vector3(3, 0.05, -6), Vector3(0.2, 0.1, 0.04), 1.0)
	add_body("Slide", Vector3(3, 0.12, -6), Vector3(0.2, 0.03, 0.04), 0.2)
	var rail := Generic6DOFJoint3D.new()
	rail.set_param_x(Generic6DOFJoint3D.PARAM_LINEAR_LOWER_LIMIT, -0.06)
	rail.set_param_x(Generic6DOFJoint3D.PARAM_LINEAR_UPPER_LIMIT, 0.06)
	add_joint(rail, "Guide", at("Slide").transform, "Slide", "Frame")
	for who: int in [1, 2, 3]:
		await join(who)
	await _take_board_away(0, 0.0)
	await _take_board_away(1, 4.0)
	await _carry_pistol()


func _build_board(index: int) -> void:
	var place := BOARD + Vector3.LEFT * 2 * index
	var post := StaticBody3D.new()
	var collider := CollisionShape3D.new()
	collider.shape = BoxShape3D.new()
	collider.shape.size = Vector3(0.2, 0.95, 0.2)
	post.add_child(collider)
	post.position = Vector3(place.x, 0.475, place.z)
	scene.add_child(post)
	add_body("Board%d" % index, place, Vector3(0.8, 0.1, 0.5), 5.0)
	add_body("Stone%d" % index, place + Vector3(0.3, 0.1, 0), Vector3.ONE * 0.1, 0.1)


## The stone falls asleep again if the hand pauses.
func _take_board_away(index: int, pause_seconds: float) -> void:
	var board := "Board%d" % index
	var stone := "Stone%d" % index
	await expect_same_rest([board, stone])
	check("the stone lies on the board", at(stone).position.y > 1.0)
	await meet()
	if player == 2:
		await grip(board, Vector3.ZERO)
		await get_tree().create_timer(pause_seconds).timeout
		await create_tween().tween_property(hand, "position:z", 1.5, 0.4).as_relative().finished
	await until("the stone has fallen", func() -> bool: return at(stone).position.y < 0.2, 15.0)
	await expect_same_rest([stone])
	at(board + "/SyncedGrab").release()


func _carry_pistol() -> void:
	if player == 2:
		await grip("Frame", Vector3.ZERO)
		await create_tween().tween_property(hand, "position:y", 1.3, 0.5).finished
	await meet()
	var widest := 0.0
	var timer := get_tree().create_timer(2.0)
	while timer.time_left > 0.0:
		await get_tree().process_frame
		var slide: Vector3 = at("Frame").to_local(at("Slide").global_position)
		widest = maxf(widest, Vector2(slide.y - 0.07, slide.z).length())
		if player == 2:
			hand.position.z += 3.0 * get_process_delta_time()
	check("the pistol was carried", at("Frame").position.z > -2.0)
	check("the slide is %.3f m off its rail" % widest, widest < 0.01)
