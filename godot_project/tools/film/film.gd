extends Node
## Renders a recording of the bots' game, made by `synced rooms record`, for scripts/demo.
##
## With [code]--picture FILE[/code], it saves one view of the card table. With
## [code]--frames FOLDER[/code], it saves the numbered frames of a film, which shows two bots' screens
## side by side. Run it with
## [code]--fixed-fps 20[/code], so that animations keep their pace however slowly frames are drawn.

const GAME := preload("res://scenes/main/main.tscn")
const FRAMES_PER_SEC := 20.0
const PLAYERS: Array[String] = ["Ada", "Ben"]
const VIEW_SIZE := Vector2i(478, 400)
const GAP := 4
const PICTURE_SIZE := Vector2i(1280, 720)
## Each shot has the camera's position, the point that it looks at, and its field of view.
const TABLE_SHOT := [Vector3(1.6, 1.7, 1.4), Vector3(-0.35, 1.22, 0.2), 42.0]
## These look over the shoulder of each player.
const TENNIS_SHOTS := [
	[Vector3(-7.3, 1.9, 6.5), Vector3(-3.6, 0.95, 5.3), 50.0],
	[Vector3(-0.7, 1.9, 4.3), Vector3(-4.4, 0.95, 5.5), 50.0],
]
const TOWER_SHOTS := [
	[Vector3(-2.6, 1.9, 4.3), Vector3(0.0, 1.15, 8.6), 55.0],
	[Vector3(0.6, 2.0, 3.7), Vector3(0.0, 1.15, 8.6), 55.0],
]

var _game: Main = GAME.instantiate()
var _viewport := SubViewport.new()
var _camera := Camera3D.new()
var _caption := Label.new()
## The frames of screen_log.gd for the screen that is being drawn.
var _screen := []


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
	_viewport.add_child(_caption)
	_caption.position = Vector2(10, 6)
	_caption.add_theme_font_size_override(&"font_size", 20)
	_caption.add_theme_constant_override(&"outline_size", 8)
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
		var ball := _game.player.world.table_tennis.ball
		await _seek(won)
		var rest := ball.position
		var served := await _find(won, func() -> bool: return ball.position.distance_to(rest) > 0.5)
		var halves: Array[Array] = []
		for index in PLAYERS.size():
			var path := Arguments.value("--recording").get_base_dir().path_join(PLAYERS[index] + ".screen")
			_screen = FileAccess.open(path, FileAccess.READ).get_var()
			halves.append(await _shoot(TENNIS_SHOTS[index], served, 3.6, index) + await _shoot(TOWER_SHOTS[index], thrown, 4.0, index))
		_save(halves)
	SyncedSession.leave()
	await Sounds.silence()
	get_tree().quit()


## Runs between the playing of the recording and the posing of the avatars.
func _process(_delta: float) -> void:
	_show_screen()


## Puts everything where the bot's game had it at this time. Returns its round trip in milliseconds.
func _show_screen() -> float:
	if _screen.is_empty():
		return 0.0
	var next := _screen.bsearch_custom([SyncedSession.get_session_time_usec()], func(one: Array, other: Array) -> bool: return one[0] < other[0])
	var frame: Array = _screen[mini(next, _screen.size() - 1)]
	for path: NodePath in frame[2]:
		if has_node(path):
			get_node(path).global_transform = frame[2][path]
			get_node(path).force_update_transform()
	return frame[1]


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


func _shoot(shot: Array, from: float, seconds: float, player: int) -> Array:
	await _aim(shot, from, VIEW_SIZE)
	_caption.text = "%s's game: %d ms to the server and back" % [PLAYERS[player], _show_screen()]
	var images := []
	for frame in int(seconds * FRAMES_PER_SEC):
		await _seek(from + (frame + 1) / FRAMES_PER_SEC)
		_show_screen()
		images.append(_draw())
	return images


func _save(halves: Array[Array]) -> void:
	for frame in halves[0].size():
		var image := Image.create_empty(2 * VIEW_SIZE.x + GAP, VIEW_SIZE.y, false, halves[0][frame].get_format())
		image.fill(Color.WHITE)
		for side in halves.size():
			image.blit_rect(halves[side][frame], Rect2i(Vector2i.ZERO, VIEW_SIZE), Vector2i(side * (VIEW_SIZE.x + GAP), 0))
		image.save_png("%s/%04d.png" % [Arguments.value("--frames"), frame])


func _draw() -> Image:
	RenderingServer.force_draw(false)
	return _viewport.get_texture().get_image()
