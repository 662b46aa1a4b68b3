extends SubViewport
## Renders the manual's pictures from the running game, for `scripts/manual --pictures`.

const FOLDER := "res://addons/synced_node/docs/images/"
const SIZE := Vector2i(640, 280)
## The camera's position, its target, and the nodes that are shown besides the table and the players.
const SHOTS := {
	avatar = [Vector3(-0.4, 1.6, 0.6), Vector3(0, 1.55, -1), []],
	invitation = [Vector3(-1.2, 1.6, 1), Vector3(-0.6, 1.45, -1.2), []],
	socket = [Vector3(-0.7, 1.7, -1.9), Vector3(0, 1.42, 0.3), ["Plate", "Supply"]],
	handing_over = [Vector3(-1.9, 1.6, 2), Vector3(0, 1.48, 2), ["Supply", "Knife"]],
	npc = [Vector3(-0.9, 1.8, -2.7), Vector3(0.4, 1.2, 0.2), ["Plate", "Supply", "Customer"]],
	round_timer = [Vector3(-0.9, 2, -1.6), Vector3(0, 1.9, 0), ["Plate", "Supply", "Customer", "Round"]],
	saved_progress = [Vector3(-0.9, 2, -1.6), Vector3(0, 1.9, 0), ["Plate", "Supply", "Customer", "Progress"]],
	gun = [Vector3(-6.6, 1.6, 1.8), Vector3(-4, 1.35, 3), ["Gun", "Target"]],
	sword = [Vector3(-7.1, 1.8, 0.5), Vector3(-4, 1.7, 0), ["Sword1", "Sword2", "Duel"]],
	bow = [Vector3(-7.4, 1.7, 1.2), Vector3(-4, 1.3, 2.6), ["Bow", "Target"]],
	fists = [Vector3(-10, 1.8, -3.6), Vector3(-7, 1.7, -4), ["Bout"]],
	vehicle = [Vector3(9.5, 2, -1.4), Vector3(5, 1.1, 1.3), ["Cart"]],
	mechanisms = [Vector3(1.2, 1.9, -3.6), Vector3(3.7, 1.2, -8), ["Door", "Drawer", "Wheel"]],
	shared_video = [Vector3(0.5, 1.8, -1), Vector3(0, 1.85, -6), ["Screen"]],
	own_tool = [Vector3(5.6, 1.9, 5.9), Vector3(7.1, 1.42, 8.3), []],
	same_room = [Vector3(-2.6, 1.7, -1.6), Vector3(0, 1.3, 0.2), []],
	panel = [Vector3(-2, 1.6, -0.9), Vector3(-2, 1.48, -3), ["Poll"]],
}

var _camera := Camera3D.new()


func _init() -> void:
	# A software renderer could not keep up with the game.
	RenderingServer.render_loop_enabled = false
	size = SIZE * 3
	size_2d_override = SIZE
	size_2d_override_stretch = true
	render_target_update_mode = UPDATE_ALWAYS
	_camera.fov = 30.0
	_camera.environment = Environment.new()
	_camera.environment.background_mode = Environment.BG_COLOR
	_camera.environment.background_color = Color(0.33, 0.47, 0.62)
	_camera.environment.ambient_light_source = Environment.AMBIENT_SOURCE_COLOR
	_camera.environment.ambient_light_color = Color(0.55, 0.55, 0.6)
	add_child(_camera)
	var sun := DirectionalLight3D.new()
	sun.rotation_degrees = Vector3(-35, -30, 0)
	sun.light_energy = 0.7
	_camera.add_child(sun)


func take(title: String) -> void:
	var scene := get_tree().current_scene
	var shot: Array = SHOTS[title]
	_camera.look_at_from_position(shot[0], shot[1])
	_camera.force_update_transform()
	_camera.get_child(0).force_update_transform()
	for node in scene.get_children():
		if node is Node3D:
			node.visible = node.name in shot[2] + ["Table", "XROrigin3D"] or title == "bow" and node.name.begins_with("Arrow") \
					or title == "own_tool" and node.is_in_group("tools")
	scene.get_node("SyncedAvatar").get_avatar().name_tag.show()
	var form: Control = scene.get_node("Friends")
	if title == "invitation":
		form.reparent(self)
	# The test's rounds are longer than the recipe's.
	var ends_usec: int = scene.get_node("Round").ends_usec
	if title == "round_timer":
		scene.get_node("Round").ends_usec = SyncedSession.get_session_time_usec() + 50_000_000
	for frame in 3:
		await get_tree().process_frame
		scene.get_node("Gun/Flash").show()
		RenderingServer.force_draw(false)
	var image := get_texture().get_image()
	image.resize(SIZE.x, SIZE.y, Image.INTERPOLATE_LANCZOS)
	image.save_webp(FOLDER + title + ".webp", true, 0.9)
	form.reparent(scene)
	scene.get_node("Round").ends_usec = ends_usec
