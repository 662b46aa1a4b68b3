extends "res://addons/synced_node/testing/player_test.gd"
## The avatars are in the scene around the level. One shoots rapidly at another until the level
## restarts. None of that counts in the next round, in which new shots count again.

const LEVEL := "res://range.tscn"

var _level: Node
var _loads := 0
var _hits := 0


func _test() -> void:
	await open("res://track.tscn", false)
	SyncedSession.world_root = scene
	SyncedSession.level_loader = _open_level
	_open_level(LEVEL)
	scene.get_node("Camera").position = Vector3(9, 1.6, 3 * player)
	for who: int in range(1, players + 1):
		if player == who:
			SyncedSession.quick_start({port = port})
			await until("joined", SyncedSession.is_joined)
		await meet()
	var avatars := scene.get_node("SyncedAvatar")
	await until("all avatars", func() -> bool: return avatars.get_avatars().size() == players)
	for avatar: Node in avatars.get_avatars():
		var muzzle := RayCast3D.new()
		muzzle.name = "Muzzle"
		muzzle.target_position = Vector3(0, 0, 4 if avatar == avatars.get_avatar(1) else -4)
		muzzle.collision_mask = avatars.hit_layer
		muzzle.collide_with_areas = true
		avatar.right_hand.add_child(muzzle)
	var hand: Node3D = avatars.get_avatar().right_hand
	hand.position = Vector3(0, 1.2, -0.6)
	SyncedSession.contact_confirmed.connect(func(_contact: Dictionary) -> void: _hits += 1)
	await get_tree().create_timer(1.5).timeout
	for restart: int in 6:
		await meet()
		var loads := _loads
		if player == 1:
			var timer := get_tree().create_timer(1.0 + 0.01 * restart)
			timer.timeout.connect(SyncedSession.change_level.bind(LEVEL))
		while _loads == loads:
			if player == 1 + restart % players and Engine.get_process_frames() % 3 == 0:
				hand.get_node("SyncedNode").shoot(hand.get_node("Muzzle"))
			await get_tree().process_frame
		await get_tree().create_timer(1.5).timeout
		check("%d shots count in the next round" % _hits, _hits == 0)


func _open_level(path: String) -> void:
	if _level:
		check("shots have counted in their round", _hits > 0)
		scene.remove_child(_level)
		_level.queue_free()
	_hits = 0
	_loads += 1
	_level = load(path).instantiate()
	scene.add_child(_level)
