extends "res://attachment_test.gd"
## Builds mechanisms on Godot's joints, and measures them. Player 3 joins when it is told to.

const HINGE := Vector3(-4, 1.1, 5)
const AXLE := Vector3(0, 1.2, 5)
const RAIL := Vector3(3, 1, 5)
const FULCRUM := Vector3(6, 1, 5)
const SWITCH := Vector3(8, 1, 5)
const RIM := 0.3

## The largest distance of any body from its joint so far, in meters.
var widest_gap := 0.0
var _loosest := ""
var output := Output.new()


func build() -> void:
	OS.add_logger(output)
	await open("res://yard.tscn", false)
	var door := add_body("Door", HINGE + Vector3(0.5, 0, 0), Vector3(1, 2, 0.05), 10.0)
	door.angular_damp = 3.0
	add_joint(HingeJoint3D.new(), "Hinge", Transform3D(Basis(Vector3.RIGHT, PI / 2), HINGE), "Door")
	add_body("Knob", HINGE + Vector3(0.9, 0, 0.06), Vector3.ONE * 0.05, 1.0)
	add_joint(Generic6DOFJoint3D.new(), "Screw", at("Knob").transform, "Knob", "Door")
	add_body("Wheel", AXLE, Vector3(0.6, 0.6, 0.05), 5.0).angular_damp = 3.0
	add_joint(HingeJoint3D.new(), "Axle", at("Wheel").transform, "Wheel")
	add_body("Drawer", RAIL, Vector3(0.5, 0.15, 0.4), 3.0).linear_damp = 4.0
	var slider := SliderJoint3D.new()
	slider.set_param(SliderJoint3D.PARAM_LINEAR_LIMIT_LOWER, -0.4)
	slider.set_param(SliderJoint3D.PARAM_LINEAR_LIMIT_UPPER, 0.4)
	add_joint(slider, "Rail", at("Drawer").transform, "Drawer")
	var lever := add_body("Lever", FULCRUM + Vector3(0, 0.25, 0), Vector3(0.04, 0.5, 0.04), 0.5)
	lever.gravity_scale = 0.0
	lever.angular_damp = 8.0
	add_joint(HingeJoint3D.new(), "Fulcrum", Transform3D(Basis(), FULCRUM), "Lever")
	var switch := add_body("Switch", SWITCH + Vector3(0, 0.03, 0), Vector3(0.01, 0.06, 0.01), 0.05)
	switch.gravity_scale = 0.0
	switch.angular_damp = 8.0
	var pivot := HingeJoint3D.new()
	pivot.set_flag(HingeJoint3D.FLAG_USE_LIMIT, true)
	pivot.set_param(HingeJoint3D.PARAM_LIMIT_LOWER, -0.5)
	pivot.set_param(HingeJoint3D.PARAM_LIMIT_UPPER, 0.5)
	add_joint(pivot, "Pivot", Transform3D(Basis(), SWITCH), "Switch")
	add_body("Stick", Vector3(-10, 0.05, 5), Vector3(0.2, 0.1, 0.1), 1.0)
	add_body("Ball", Vector3(-9.75, 0.05, 5), Vector3(0.2, 0.1, 0.1), 2.0)
	add_joint(PinJoint3D.new(), "Link", Transform3D(Basis(), Vector3(-9.88, 0.05, 5)), "Ball", "Stick")
	add_body("Lamp", Vector3(-8, 0.05, 5), Vector3(0.2, 0.1, 0.1), 1.0)
	add_body("Charm", Vector3(-7.75, 0.05, 5), Vector3(0.2, 0.1, 0.1), 0.2).reparent(at("Lamp"))
	add_joint(PinJoint3D.new(), "Ring", Transform3D(Basis(), Vector3(-7.88, 0.05, 5)), "Lamp/Charm", "Lamp")
	get_tree().process_frame.connect(_measure_gaps)


func join(who: int) -> void:
	if player == who:
		SyncedSession.quick_start({port = port})
		await until("joined", SyncedSession.is_joined)
		spawn_hand()
	if player <= who:
		await until("all hands are there", func() -> bool: return all_of(&"hands").size() == who)
	await meet()


func add_body(title: String, position: Vector3, size: Vector3, mass: float) -> RigidBody3D:
	var body: RigidBody3D = load("res://thing.tscn").instantiate()
	body.name = title
	body.position = position
	body.mass = mass
	body.get_node("Shape").shape = BoxShape3D.new()
	body.get_node("Shape").shape.size = size
	scene.add_child(body)
	return body


func add_joint(joint: Joint3D, title: String, transform: Transform3D, body: String, other := "") -> void:
	joint.name = title
	joint.transform = transform
	joint.node_b = "../" + body
	joint.node_a = "../" + other if other else ""
	scene.add_child(joint)


## Moves the hand to a point of a body, and grabs the body there.
func grip(path: String, point: Vector3) -> void:
	hand.global_transform = Transform3D(Basis(), at(path).to_global(point))
	await get_tree().create_timer(0.3).timeout
	check("grabs " + path, at(path + "/SyncedGrab").grab(hand.get_node("SyncedNode")))


## Moves the hand along a way, which is a function of 0 to 1, at up to 0.8 m/s. Prints how far the
## hand's point of the body was behind. That depends on the machine's load, so it is no check.
func pull(path: String, meters: float, way: Callable) -> void:
	var point: Vector3 = at(path).to_local(hand.global_position)
	var seconds := meters / 0.8 * PI / 2.0
	var lags: Array[float] = []
	var time := 0.0
	while time < seconds:
		await get_tree().process_frame
		time += minf(get_process_delta_time(), 0.03)
		hand.global_position = way.call(0.5 - 0.5 * cos(PI * minf(time / seconds, 1.0)))
		lags.append(at(path).to_global(point).distance_to(hand.global_position))
	lags.sort()
	print("FIGURE player %d: %s trails by %.1f cm, at most %.1f" % [player, path, lags[lags.size() * 9 / 10] * 100, lags[-1] * 100])


func around(center: Vector3, axis: Vector3, angle: float) -> Callable:
	var arm := hand.global_position - center
	return func(share: float) -> Vector3: return center + arm.rotated(axis, angle * share)


## Waits until the first players have the bodies asleep, in exactly the same pose.
func expect_same_rest(paths: Array[String], count := players) -> void:
	var file_of := func(who: int) -> String: return _Verdict.get_file("rest %d" % _meetings, who)
	var is_asleep := func() -> bool:
		return paths.all(func(path: String) -> bool:
			return at(path).sleeping and not at(path + "/SyncedGrab").is_held() and not at(path + "/SyncedNode").is_pending())
	var poses := func() -> String:
		return var_to_str(paths.map(func(path: String) -> Transform3D: return at(path).transform))
	if player <= count:
		await until("%s rest in the same pose" % [paths], func() -> bool:
			FileAccess.open(file_of.call(player) + ".new", FileAccess.WRITE).store_string(poses.call() if is_asleep.call() else "")
			DirAccess.rename_absolute(file_of.call(player) + ".new", file_of.call(player))
			return range(1, count + 1).all(func(other: int) -> bool:
				return FileAccess.file_exists(file_of.call(other)) and FileAccess.get_file_as_string(file_of.call(other)) == poses.call()), 30.0)
	await meet()


func check_gaps() -> void:
	print("FIGURE player %d: %s is %.1f cm off its joint" % [player, _loosest, widest_gap * 100])
	check("the bodies stay on their joints", widest_gap < 0.02)
	widest_gap = 0.0


func _measure_gaps() -> void:
	# A late joiner's bodies are put in their places one by one.
	if not SyncedSession.is_joined():
		return
	var slid: Vector3 = at("Drawer").position - RAIL
	var gaps := {
		Door = at("Door").to_global(Vector3(-0.5, 0, 0)).distance_to(HINGE),
		Knob = at("Door").to_global(Vector3(0.4, 0, 0.06)).distance_to(at("Knob").position),
		Wheel = at("Wheel").position.distance_to(AXLE),
		Lever = at("Lever").to_global(Vector3(0, -0.25, 0)).distance_to(FULCRUM),
		Drawer = Vector2(slid.y, slid.z).length(),
	}
	for body: String in gaps:
		# A door and its knob are put into their resting poses one after the other.
		var is_settling: bool = body == "Knob" and not (at("Door/SyncedGrab").is_held() or at("Knob/SyncedGrab").is_held())
		if gaps[body] > maxf(widest_gap, 0.05 if is_settling else 0.0):
			widest_gap = gaps[body]
			_loosest = body
