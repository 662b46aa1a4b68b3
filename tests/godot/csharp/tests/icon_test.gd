extends "res://addons/synced_node/testing/player_test.gd"

func _test() -> void:
	await open("res://icon.tscn")
	var icon: Sprite2D = scene.get_node("Icon")
	for mover in [2, 1]:
		var drag := InputEventMouseMotion.new()
		drag.button_mask = MOUSE_BUTTON_MASK_LEFT
		drag.position = Vector2(40, 20 * mover)
		if player == mover:
			scene.get_viewport().push_input(drag, true)
		await until("the icon follows player %d" % mover, func() -> bool: return icon.position == drag.position, 60.0)
		await meet()
