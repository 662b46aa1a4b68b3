extends "res://addons/synced_node/testing/player_test.gd"

func _test() -> void:
	await open("res://game.tscn")
	var avatars: SyncedAvatar = scene.get_node("SyncedAvatar")
	await until("all avatars are there", func() -> bool: return avatars.get_avatars().size() == players, 60.0)
	var used: int = load("res://tests/Members.cs").new().UseAll(avatars)
	check("only %d members were used" % used, used > 200)
	await meet()
