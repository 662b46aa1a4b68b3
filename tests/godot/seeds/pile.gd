extends "res://addons/synced_node/testing/player_test.gd"
## A small game: all players grab boxes with a moving hand, and throw them into one pile. Each
## prints a hash of everything that it has shown in every frame.

var _hash := 0


func _test() -> void:
	await open("res://court.tscn")
	var spawner: SyncedSpawner = scene.get_node("Spawner")
	var hand: SyncedNode = spawner.spawn("res://hand.tscn").get_node("SyncedNode")
	hand.tracker_source = SyncedNode.SOURCE_SYNTHETIC
	var boxes := range(4).map(
		func(index: int) -> Node:
			return spawner.spawn("res://ball.tscn", {position = Vector3(0, index + 1, player * 0.15)})
	)
	var seconds := OS.get_environment("SECONDS_TO_PLAY").to_int()
	for second in seconds if seconds > 0 else 5:
		var box: RigidBody3D = boxes.pick_random()
		box.global_position = hand.get_root().global_position
		box.get_node("SyncedGrab").grab(hand)
		await get_tree().create_timer(0.5).timeout
		box.get_node("SyncedGrab").release()
		await get_tree().create_timer(0.5).timeout
	await meet()
	var bodies := scene.find_children("*", "RigidBody3D", true, false)
	check("all boxes are there", bodies.size() == 1 + 4 * players)
	print("player %d has shown %x" % [player, _hash])


func _process(delta: float) -> void:
	if scene:
		var poses := scene.get_children().filter(func(node: Node) -> bool: return node is Node3D)
		poses = poses.map(func(node: Node3D) -> Transform3D: return node.transform)
		_hash = hash([_hash, delta, SyncedSession.get_session_time_usec(), poses])
