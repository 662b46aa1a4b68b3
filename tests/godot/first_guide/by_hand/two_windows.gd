extends Node
## Drags the icon in each window in turn, and waits until both windows show the new position. The
## first window starts the second.

const Hand := preload("hand.gd")
## The positions to which the first and the second window drag the icon.
const PLACES: Array[Vector2] = [Vector2(300, 100), Vector2(150, 250)]
const SECOND := "--second-window"
const TIMEOUT_SEC := 60.0


func _ready() -> void:
	if "--play" in OS.get_cmdline_user_args():
		get_tree().create_timer(TIMEOUT_SEC).timeout.connect(func() -> void:
			_end("FAIL the icon is at %s" % get_tree().current_scene.get_node("Icon").position, 1))
		_play()


func _play() -> void:
	var own_turn := int(SECOND in OS.get_cmdline_user_args())
	var other := _start_second_window() if own_turn == 0 else 0
	while SyncedSession.get_players().size() < 2:
		await get_tree().process_frame
	var icon: Sprite2D = get_tree().current_scene.get_node("Icon")
	for turn in PLACES.size():
		if turn == own_turn:
			var corner := Vector2(get_window().position)
			Hand.drag(corner + icon.position, corner + PLACES[turn])
		while icon.position != PLACES[turn]:
			await get_tree().process_frame
	if other != 0:  # The second window drags the icon only after seeing the first position.
		OS.kill(other)
		_end("the icon moved in both windows", 0)


func _start_second_window() -> int:
	return OS.create_instance(["--xr-mode", "off", "--audio-driver", "Dummy", "--position", "640,0",
			"--path", ProjectSettings.globalize_path("res://"), "--", "--play", SECOND])


func _end(text: String, code: int) -> void:
	print(text)
	get_tree().quit(code)
