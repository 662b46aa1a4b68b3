extends "res://duel.gd"
## A prediction that fails, and contacts whose weapon or player is gone before the verdict.

## The session's contacts with players, as their kinds and their two players.
var _hits := []


func _test() -> void:
	await _begin()
	SyncedSession.contact_confirmed.connect(func(contact: Dictionary) -> void:
		if contact.other_player_id != 0:
			check("the contact has the poses of its moment", contact.other_transform.origin.distance_to(contact.position) < 0.5)
			_hits.append([contact.kind, contact.player_id, contact.other_player_id]))
	await _place(2, Vector3(0.1, 1.1, 3), Basis.IDENTITY)
	await _place(3, Vector3(-0.1, 1.1, -2), Basis(Vector3.UP, PI))
	await _settle()
	await _shoot_without_evidence()
	await _shoot_each_other()
	await _throw_and_leave()


func _shoot_without_evidence() -> void:
	if player == 2:
		var outcomes := []
		for outcome: String in ["contact_predicted", "contact_confirmed", "contact_failed"]:
			scene.get_node("Sword2/SyncedNode").connect(outcome, outcomes.append.bind(outcome).unbind(1))
		scene.get_node("Sword2/Muzzle").position.z -= 1.0
		scene.get_node("Sword2").fire()
		scene.get_node("Sword2/Muzzle").position.z += 1.0
		await until("the shot has an outcome", func() -> bool: return outcomes.size() == 2)
		check("it has failed: %s" % [outcomes], outcomes == ["contact_predicted", "contact_failed"])
	await _settle()


## Each gun is despawned with its shot, before the referee has shown that moment.
func _shoot_each_other() -> void:
	await meet()
	if player > 1:
		scene.get_node("Sword%d" % player).fire()
		scene.get_node("Sword%d/SyncedNode" % player).despawn()
	await until("both score", func() -> bool: return ["shot", 2, 3] in _hits and ["shot", 3, 2] in _hits)
	await until("the guns are gone", func() -> bool: return not scene.has_node("Sword2") and not scene.has_node("Sword3"))


## The host continues the flight, and is also the target.
func _throw_and_leave() -> void:
	await meet()
	if player == 2:
		scene.get_node("Spawner").spawn("res://ball.tscn", {position = Vector3(5, 1.4, 1.5), linear_velocity = Vector3(0, 0, -0.6)}, false)
		await get_tree().create_timer(0.5).timeout
		SyncedSession.leave()
	else:
		await until("the thrower has hit the host", func() -> bool: return ["hit", 2, 1] in _hits, 30.0)
