extends "printing_test.gd"

func _test() -> void:
	await open("res://game.tscn", false)
	var menu: Node = load("res://Menu.cs").new()
	scene.add_child(menu)
	menu.Create()
	await until("the player is in a room", SyncedSession.is_joined, 60.0)
	await printed(SyncedSession.get_room_code())
	check("the room has the options", SyncedSession.get_room_info().players_max == 4)
