extends Node
## Renders a recording of the bots' game, made by `synced rooms record`, for scripts/demo.
##
## With [code]--picture FILE[/code], it saves one view of the card table. With
## [code]--frames FOLDER[/code], it saves the numbered frames of a film. Run it with
## [code]--fixed-fps 20[/code], so that animations keep their pace however slowly frames are drawn.

const GAME := preload("res://scenes/main/main.tscn")
const FRAMES_PER_SEC := 20.0
const FILM_SIZE := Vector2i(800, 450)
const PICTURE_SIZE := Vector2i(1280, 720)
## Each shot has the camera's position, the point that it looks at, and its field of view.
const TABLE_SHOT := [Vector3(1.6, 1.7, 1.4), Vector3(-0.35, 1.22, 0.2), 42.0]
const TOWER_SHOT := [Vector3(3.5, 1.5, 9.0), Vector3(0.0, 1.25, 7.35), 48.0]

var _game: Main = GAME.instantiate()
var _viewport := SubViewport.new()
var _camera := Camera3D.new()
var _frames_saved := 0


func _ready() -> void:
	await get_tree().process_frame
	RenderingServer.render_loop_enabled = false
	RenderingServer.directional_soft_shadow_filter_set_quality(RenderingServer.SHADOW_QUALITY_SOFT_LOW)
	get_viewport().disable_3d = true
	get_tree().root.add_child(_game)
	_game.player.avatars.voice_enabled = false
	_game.player.hide()
	_viewport.msaa_3d = Viewport.MSAA_4X
	_viewport.render_target_update_mode = SubViewport.UPDATE_ALWAYS
	_viewport.add_child(_camera)
	add_child(_viewport)
	SyncedSession.replay.play(Arguments.value("--recording"))
	await SyncedSession.session_joined
	SyncedSession.replay.paused = true
	var table := _game.player.world.card_table
	var dealt := await _find(0.0, func() -> bool: return table.turn != CardTable.NONE)
	if Arguments.has("--picture"):
		await _aim(TABLE_SHOT, dealt + 0.8, PICTURE_SIZE)
		var file := Arguments.value("--picture")
		if file.ends_with(".webp"):
			_draw().save_webp(file, true, 0.9)
		else:
			_draw().save_png(file)
	else:
		var won := await _find(dealt, func() -> bool: return table.winner != CardTable.NONE)
		var thrown := await _find(won, func() -> bool: return _game.player.world.get_node(^"Balls").get_child_count() > 1)
		await _shoot(TOWER_SHOT, thrown, 4.8)
		await _shoot(TABLE_SHOT, won - 2.0, 3.2)
	SyncedSession.leave()
	await Sounds.silence()
	get_tree().quit()


## Returns the first time after [param from] at which the condition holds, in seconds.
func _find(from: float, condition: Callable) -> float:
	while from < SyncedSession.replay.get_length() and not condition.call():
		from += 0.2
		await _seek(from)
	return from


## Holds the animations while the recording is read.
func _seek(seconds: float) -> void:
	Engine.time_scale = 0.0
	SyncedSession.replay.seek(seconds)
	await SyncedSession.replay.seeked
	await get_tree().process_frame
	Engine.time_scale = 1.0
	await get_tree().process_frame


## Places the camera, and plays up to [param seconds], so that the animations have settled.
func _aim(shot: Array, seconds: float, size: Vector2i) -> void:
	_viewport.size = size
	_camera.look_at_from_position(shot[0], shot[1])
	_camera.fov = shot[2]
	# Avatars that are far from the window's camera are posed less often.
	_game.player.camera.global_transform = _camera.global_transform
	for frame in range(-45, 1):
		await _seek(seconds + frame / FRAMES_PER_SEC)


func _shoot(shot: Array, from: float, seconds: float) -> void:
	await _aim(shot, from, FILM_SIZE)
	for frame in int(seconds * FRAMES_PER_SEC):
		await _seek(from + (frame + 1) / FRAMES_PER_SEC)
		_draw().save_png("%s/%04d.png" % [Arguments.value("--frames"), _frames_saved])
		_frames_saved += 1


func _draw() -> Image:
	RenderingServer.force_draw(false)
	return _viewport.get_texture().get_image()
