extends "printing_test.gd"

func _test() -> void:
	await open("res://target.tscn")
	var target: Node3D = scene.get_node("Target")
	if player == 1:
		await printed("* is here")
		target.Hit(1)
	await printed("1 less")
	await until("the target has lost health", func() -> bool: return target.Health == 2, 60.0)
	await until("a spark is at the target", func() -> bool:
		var spark: Node3D = scene.get_tree().get_first_node_in_group("sparks")
		return spark != null and spark.position == target.position, 60.0)
