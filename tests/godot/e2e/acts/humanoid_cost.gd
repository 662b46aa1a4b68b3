extends SceneTree
## Prints what thirty walking avatars add to a frame: their scripts, modifiers and skeletons.
##
## godot --headless --fixed-fps 90 --path tests/godot/e2e --script acts/humanoid_cost.gd
##
## To measure another model than the default one, append its path: -- res://model.vrm

const COUNT := 30
const ROUNDS := 20
const FRAMES := 60

var _bodies: Array[SyncedAvatar.Body] = []


func _initialize() -> void:
	await process_frame
	var world: Node = load("res://things/avatars.tscn").instantiate()
	var avatars: SyncedAvatar = world.get_node("SyncedAvatar")
	var crowd := SyncedSpawner.new()
	avatars.voice_enabled = false
	avatars.circle_radius = 0.0
	crowd.spawnable_scenes = [avatars.body_scene]
	world.add_child(crowd, true)
	root.add_child(world)
	SyncedSession.host({port = 0})
	await SyncedSession.session_joined
	for index in COUNT:
		_bodies.append(crowd.spawn(avatars.body_scene))
	while _bodies[-1].player_id == 0 or XRServer.get_tracker("/synced/%d/left_hand" % _bodies[-1].player_id) == null:
		await process_frame
	avatars.models.assign(Array(OS.get_cmdline_user_args()).map(ResourceLoader.load))
	var began := Time.get_ticks_usec()
	for body in _bodies:
		body._dress(avatars.models, true)
		body.humanoid.first_person = false
	print("Creating one: %.2f ms" % ((Time.get_ticks_usec() - began) / 1000.0 / COUNT))
	for radius: float in [4.5, 8.0, 15.0]:
		var costs := []
		for index in COUNT:
			_bodies[index].position = Vector3.FORWARD.rotated(Vector3.UP, index * 2.4) * radius * sqrt((index + 1.0) / COUNT)
		for round in ROUNDS:
			costs.append(await _measure(true) - await _measure(false))
		costs.sort()
		var near := _bodies.filter(func(it: Node3D) -> bool: return it.position.length() < 5.0).size()
		print("Within %.1f m, %d of them within 5 m: %.2f ms (%.2f to %.2f)" % [radius, near, costs[ROUNDS >> 1], costs[0], costs[-1]])
	quit()


## Returns the mean duration of a frame, in milliseconds.
func _measure(is_shown: bool) -> float:
	for body in _bodies:
		body.visible = is_shown
		body.humanoid._poser.set_process(is_shown)
		body.humanoid.process_mode = Node.PROCESS_MODE_INHERIT if is_shown else Node.PROCESS_MODE_DISABLED
		body.set_process(is_shown)
	await process_frame
	var began := Time.get_ticks_usec()
	for frame in FRAMES:
		var step := Vector3.FORWARD.rotated(Vector3.UP, TAU * frame / FRAMES) * 0.15
		for body in _bodies:
			body.head.position = step + Vector3(0, 1.6, 0)
			body.left_hand.position = Vector3(-0.3, 1.1, -0.2)
			body.right_hand.position = step * 2.0 + Vector3(0.3, 1.3, -0.2)
			body.humanoid.mouth_opening = absf(step.x) if is_shown else 0.0
		await process_frame
	return (Time.get_ticks_usec() - began) / 1000.0 / FRAMES
