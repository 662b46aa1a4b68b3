extends "res://addons/synced_node/testing/player_test.gd"

const HitShape := preload("res://addons/synced_node/avatar/hit_shape.gd")


func _test() -> void:
	await open("res://game.tscn")
	var avatars: SyncedAvatar = scene.get_node("SyncedAvatar")
	await until("all avatars are there", func() -> bool: return avatars.get_avatars().size() == players, 60.0)
	var members: RefCounted = load("res://tests/Members.cs").new()
	var used: int = members.UseAll(avatars)
	check("only %d members were used" % used, used > 200)
	var shape := HitShape.new()
	check("a script's enum is converted", members.MakeLeftHand(shape) == "LeftHand" and shape.part == HitShape.Part.LEFT_HAND)
	shape.free()
	await meet()
