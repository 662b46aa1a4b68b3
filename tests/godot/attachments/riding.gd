extends "res://mechanism_test.gd"
## A passenger works a lever and a drawer on two vehicles at 5 m/s. Every game computes the train,
## and player 1 drives the cart through a bend. Player 3 joins on the way.

const SPEED := 5.0
const LEVER := Vector3(0, 1, 0)
const DRAWER := Vector3(0, 1, 0.6)
const ANGLE := 0.7
const PULLED := 0.2

var _cart_speed := 0.0
var _is_driving := false
var _seat: Node3D
var _in_seat := Transform3D(Basis(), LEVER)


class Train extends AnimatableBody3D:
	var start_usec := 0

	func _physics_process(_delta: float) -> void:
		if start_usec > 0:
			var seconds := maxf((SyncedSession.get_session_time_usec() - start_usec) / 1e6, 0.0)
			position.x = SPEED * (seconds * seconds / 4.0 if seconds < 2.0 else seconds - 1.0)


func _test() -> void:
	await open("res://yard.tscn", false)
	_build_vehicle(Train.new(), "Train", Vector3(0, 1, -20), ["start_usec"], [])
	_build_vehicle(AnimatableBody3D.new(), "Cart", Vector3(0, 1, -30), [], ["transform"])
	await join(1)
	await join(2)
	if player == 1:
		at("Train").start_usec = SyncedSession.get_session_time_usec() + 500_000
		_is_driving = true
	await get_tree().create_timer(3.0).timeout
	await _ride("Train")
	await _ride("Cart")
	await join(3)
	await get_tree().create_timer(2.0).timeout
	for title: String in ["Train", "Cart"]:
		await _watch(title, "after a late join", ANGLE, 3)


func _physics_process(delta: float) -> void:
	if _is_driving:
		_cart_speed = move_toward(_cart_speed, SPEED, 2.5 * delta)
		var way := _cart_speed * delta
		at("Cart").transform *= Transform3D(Basis(Vector3.UP, 0.02 * way), Vector3.RIGHT * way)


func _process(_delta: float) -> void:
	if _seat:
		hand.global_transform = _seat.global_transform * _in_seat


func _build_vehicle(vehicle: Node3D, title: String, place: Vector3, confirmed: Array,
		live: Array) -> void:
	vehicle.name = title
	vehicle.position = place
	var synced := SyncedNode.new()
	synced.name = "SyncedNode"
	synced.confirmed_properties = confirmed
	synced.live_properties = live
	vehicle.add_child(synced)
	var seat := SyncedSocket.new()
	seat.name = "Seat"
	seat.enabled = false
	vehicle.add_child(seat)
	scene.add_child(vehicle)
	# Godot Physics shakes a thin rod apart on a hinge that turns, also without a session.
	var lever := add_body(title + "Lever", place + LEVER, Vector3.ONE * 0.3, 1.0)
	var drawer := add_body(title + "Drawer", place + DRAWER, Vector3.ONE * 0.3, 3.0)
	lever.angular_damp = 5.0
	# The air would drag the drawer to the rear.
	drawer.linear_damp_mode = RigidBody3D.DAMP_MODE_REPLACE
	add_joint(HingeJoint3D.new(), title + "Hinge", lever.transform, title + "Lever", title)
	var rail := Generic6DOFJoint3D.new()
	rail.set_param_x(Generic6DOFJoint3D.PARAM_LINEAR_LOWER_LIMIT, -0.4)
	rail.set_param_x(Generic6DOFJoint3D.PARAM_LINEAR_UPPER_LIMIT, 0.4)
	add_joint(rail, title + "Rail", drawer.transform, title + "Drawer", title)


func _ride(title: String) -> void:
	if player == 2:
		if _seat:
			hand.get_node("SyncedNode").detach()
		_seat = at(title + "/Seat")
		await frames(2)
		hand.get_node("SyncedNode").attach(_seat, true)
	await _watch(title, "untouched", 0.0)
	await _move(title, "Lever", Transform3D(Basis(Vector3.BACK, ANGLE), LEVER))
	await _watch(title, "held", ANGLE)
	at(title + "Lever/SyncedGrab").release()
	await _watch(title, "released", ANGLE)
	await _move(title, "Drawer", Transform3D(Basis(), DRAWER + Vector3.RIGHT * PULLED))
	for when: String in ["held", "released"]:
		var error := await _median(func() -> float:
			return absf(_in_vehicle(title, "Drawer").origin.x - PULLED))
		check("%s, the drawer of the %s is %.3f m off" % [when, title, error],
				player == 3 or error < 0.05)
		await meet()
		at(title + "Drawer/SyncedGrab").release()


## Player 2 grabs a part above its center, and moves it to a pose in the vehicle.
func _move(title: String, part: String, to: Transform3D) -> void:
	if player == 2:
		_in_seat = _in_vehicle(title, part).translated_local(Vector3.UP * 0.25)
		await get_tree().create_timer(0.3).timeout
		var from := _in_vehicle(title, part)
		var offset := from.affine_inverse() * _in_seat
		_process(0.0)
		check("grabs the " + part, at(title + part + "/SyncedGrab").grab(hand.get_node("SyncedNode")))
		var follow := func(share: float) -> void: _in_seat = from.interpolate_with(to, share) * offset
		await create_tween().tween_method(follow, 0.0, 1.0, 1.0).finished
		await get_tree().create_timer(0.6).timeout
	await meet()


func _watch(title: String, when: String, angle: float, count := 2) -> void:
	var gap := await _median(func() -> float:
		return _in_vehicle(title, "Lever").origin.distance_to(LEVER))
	var error := await _median(func() -> float:
		return absf(_in_vehicle(title, "Lever").basis.get_euler().z - angle))
	if player <= count:
		check("%s, the lever of the %s is %.3f m off its hinge" % [when, title, gap], gap < 0.01)
		check("%s, the lever of the %s is %.3f rad off" % [when, title, error], error < 0.1)
	await meet()


func _in_vehicle(title: String, part: String) -> Transform3D:
	return at(title).global_transform.affine_inverse() * at(title + part).global_transform


## A long frame makes a vehicle jump, which strains the joints for some ticks.
func _median(measure: Callable) -> float:
	var values: Array[float] = []
	for frame: int in 50:
		await get_tree().process_frame
		values.append(measure.call())
	values.sort()
	print("FIGURE player %d: median %.3f, at most %.3f" % [player, values[25], values[-1]])
	return values[25]
