extends Node
## Renders the players' recorded views side by side as numbered images, or renders the final state
## as a single image.
##
## Arguments after [code]--[/code]: an output folder or a .png file, followed by the recordings.

const GAME := preload("res://scenes/main/main.tscn")
const FRAMES_PER_SEC := 20.0
const PANEL_SIZE := Vector2i(300, 360)
const PICTURE_SIZE := Vector2i(1280, 720)
const GAP := 4
## Before the first throw and after the last crate has fallen, little happens.
const BEGIN_SEC := 0.4
const LENGTH_SEC := 7.0
## A margin before the end of the recording, where all players leave.
const BEFORE_LEAVING_USEC := 1_000_000
const EYE := Vector3(0.0, 1.75, 0.0)
const LOOK_AT := Vector3(0.0, 1.05, 0.0)

var _game: Node
var _recordings: Array[Recording] = []

@onready var _viewport: SubViewport = $SubViewport
@onready var _camera: Camera3D = $SubViewport/Camera3D
@onready var _name: Label = %Name
@onready var _curtain: Control = %Curtain


func _ready() -> void:
	get_viewport().disable_3d = true
	PhysicsServer3D.set_active(false)
	var arguments := OS.get_cmdline_user_args()
	for path in arguments.slice(1):
		_recordings.append(Recording.new(path))
	_game = GAME.instantiate()
	# Removes the game's script, which would start a session.
	_game.set_script(null)
	_game.get_node("Hud").free()
	_viewport.add_child(_game)
	if arguments[0].ends_with(".png"):
		await _draw_end(arguments[0])
	else:
		await _draw_all(arguments[0])
	get_tree().quit()


## Disables effects that are barely visible in small images but dominate software rendering time.
func _spare_the_renderer() -> void:
	RenderingServer.directional_shadow_atlas_set_size(2048, true)
	RenderingServer.directional_soft_shadow_filter_set_quality(RenderingServer.SHADOW_QUALITY_SOFT_LOW)
	for light: Light3D in _game.get_node("Room").find_children("*", "Light3D", true, false):
		light.shadow_enabled = light is DirectionalLight3D


func _draw_end(file: String) -> void:
	_viewport.size = PICTURE_SIZE
	($SubViewport/Titles as CanvasLayer).hide()
	_recordings[0].show_in(_game, _recordings[0].ends_usec - BEFORE_LEAVING_USEC)
	(_game.get_node("Yard/Camera3D") as Camera3D).make_current()
	await _drawn()
	(await _drawn()).save_png(file)


func _draw_all(folder: String) -> void:
	_spare_the_renderer()
	_viewport.size = PANEL_SIZE
	_camera.make_current()
	var begin_usec: int = _recordings.map(func(recording: Recording) -> int: return recording.begins_usec).max()
	for frame in int(LENGTH_SEC * FRAMES_PER_SEC):
		var at_usec := begin_usec + int((BEGIN_SEC + frame / FRAMES_PER_SEC) * 1e6)
		var picture := Image.create_empty((PANEL_SIZE.x + GAP) * _recordings.size() - GAP, PANEL_SIZE.y, false, Image.FORMAT_RGB8)
		for place in _recordings.size():
			var panel := await _draw_panel(_recordings[place], at_usec)
			picture.blit_rect(panel, Rect2i(Vector2i.ZERO, PANEL_SIZE), Vector2i((PANEL_SIZE.x + GAP) * place, 0))
		picture.save_png("%s/%04d.png" % [folder, frame])


func _draw_panel(recording: Recording, at_usec: int) -> Image:
	recording.show_in(_game, at_usec)
	for avatar: Avatar in get_tree().get_nodes_in_group(Avatar.GROUP):
		if avatar.player_id == recording.player_id:
			avatar.hide_head()
			var tower: Tower = get_tree().get_first_node_in_group(Tower.GROUP)
			_camera.look_at_from_position(avatar.position + EYE, tower.global_position + LOOK_AT)
			_name.text = avatar.display_name
			_name.modulate = avatar.tint()
		else:
			avatar.show_head()
	_curtain.visible = at_usec > recording.ends_usec
	return await _drawn()


func _drawn() -> Image:
	_viewport.render_target_update_mode = SubViewport.UPDATE_ONCE
	await RenderingServer.frame_post_draw
	var image := _viewport.get_texture().get_image()
	image.convert(Image.FORMAT_RGB8)
	return image
