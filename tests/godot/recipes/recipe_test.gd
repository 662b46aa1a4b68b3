extends "res://addons/synced_node/testing/player_test.gd"
## What a player does with the keyboard and a controller, and how the players wait for each other.

## Where an avatar without a headset carries a thing.
const HAND := Vector3(0.24, 1.3, -0.34)

var rig: Node3D
var me: SyncedAvatar.Body:
	get: return at("SyncedAvatar").get_avatar()

var _photographer: Node


func begin() -> void:
	if DisplayServer.get_name() != "headless":
		_photographer = preload("photographer.gd").new()
		add_child(_photographer)
	if player == 1:
		preload("reader.gd").new().build()
	await meet()
	await enter()


func enter() -> void:
	SyncedSession.player_name = ["Ann", "Ben", "Cat"][player - 1]
	await open("res://main.tscn", false)
	rig = at("XROrigin3D")
	# The test ends each phase itself, however slow the machine is.
	at("Round").round_seconds = 600
	at("Round").break_seconds = 600


func at(path: String) -> Node:
	return scene.get_node(path)


## Waits until a condition holds for all players who are in the session.
func all_see(what: String, condition: Callable) -> void:
	if SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		await until(what, condition, 30.0)
	await meet()


func picture(title: String) -> void:
	if _photographer:
		await get_tree().create_timer(0.7).timeout
		await _photographer.take(title)
	await meet()


func frames(count := 3) -> void:
	for frame in count:
		await get_tree().process_frame


func set_key(key: Key, is_down: bool) -> void:
	var event := InputEventKey.new()
	event.keycode = key
	event.pressed = is_down
	Input.parse_input_event(event)
	await frames(2)


func tap(key: Key) -> void:
	await set_key(key, true)
	await set_key(key, false)


func stand(x: float, z: float, heading := 0.0) -> void:
	rig.transform = Transform3D(Basis(Vector3.UP, heading), Vector3(x, 0, z))
	await frames()


## Stands so that a carried thing is above a point.
func reach(point: Vector3, heading := 0.0) -> void:
	var feet := point - HAND.rotated(Vector3.UP, heading)
	await stand(feet.x, feet.z, heading)


func take(thing: Node3D, heading := 0.0) -> void:
	var feet := thing.global_position + Vector3(0, 0, 0.5).rotated(Vector3.UP, heading)
	await stand(feet.x, feet.z, heading)
	await tap(KEY_E)
	await until("%s is in the raised hand" % thing.name, func() -> bool:
		return thing.get_node("SyncedGrab").is_held_locally() and me.right_hand.position.is_equal_approx(HAND))


## Adds a right controller in the pose of the hand. Remove it from the XRServer afterward.
func controller() -> XRControllerTracker:
	var tracker := XRControllerTracker.new()
	tracker.name = &"right_hand"
	tracker.set_pose(&"default", me.right_hand.transform, Vector3.ZERO, Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)
	XRServer.add_tracker(tracker)
	return tracker
