extends "res://duel.gd"
## Player 2 shoots arrows that stick, with and without owning them.

const TIP := Vector3(0, 0, -0.3)

var _arrow: RigidBody3D
var _hits := 0


func _test() -> void:
	await _begin()
	scene.get_node("Spawner").spawned.connect(func(arrow: RigidBody3D) -> void: _arrow = arrow)
	SyncedSession.contact_confirmed.connect(func(contact: Dictionary) -> void: _hits += int(contact.kind == "hit" and contact.player_id == 2))
	var wall := _add(StaticBody3D.new(), "Wall", Vector3(-2, 1, -2))
	var nameless := _add(StaticBody3D.new(), "", Vector3(-4, 1, -2))
	var npc := _add(CharacterBody3D.new(), "Npc", Vector3(-6, 1, -2))
	var shield := _add(RigidBody3D.new(), "Shield", Vector3(2, 1, 0))
	if player == 2:
		scene.get_node("Camera").position = Vector3(8, 1.6, 9)
	await _place(2, Vector3(8, 1, 8), Basis.IDENTITY)
	await _place(3, shield.position, Basis.IDENTITY)
	if player == 3:
		scene.get_node("Sword3/SyncedNode").despawn()
		shield.get_node("SyncedGrab").grab(_hand.get_node("SyncedNode"))
	await _settle()
	var torso: Node3D = scene.get_node("SyncedAvatar").get_avatar(3).head.get_node("TorsoShape")
	for is_owned: bool in [true, false]:
		for target: Node3D in [wall, nameless, npc, shield, torso]:
			await _shoot(target, scene if target == nameless else target, is_owned)
	await _shoot(shield, shield, false, false)
	var before := shield.to_local(_arrow.global_position)
	await _place(3, Vector3(2, 2, 1), Basis(Vector3.UP, 1.0))
	await until("the shield has turned", func() -> bool: return absf(shield.rotation.y - 1.0) < 0.01)
	check("the arrow has moved with it", shield.to_local(_arrow.global_position).distance_to(before) < 0.005)
	await meet()
	if player == 1:
		_arrow.get_node("SyncedGrab").grab(_hand.get_node("SyncedNode"))
	await until("a hand pulls it out", func() -> bool: return _arrow.get_node("SyncedGrab").get_holder_id() == 1)


## Adds a board that is thinner than an arrow's way in one tick.
func _add(body: PhysicsBody3D, title: String, place: Vector3) -> PhysicsBody3D:
	var collider := CollisionShape3D.new()
	collider.shape = BoxShape3D.new()
	collider.shape.size = Vector3(1, 1, 0.02)
	body.add_child(collider)
	body.position = place
	if title:
		body.name = title
	if body is not StaticBody3D:
		var synced := SyncedNode.new()
		synced.live_properties = ["transform"]
		synced.confirm_contacts = body is CharacterBody3D
		body.add_child(synced, true)
	if body is RigidBody3D:
		body.gravity_scale = 0.0
		body.add_child(SyncedGrab.new(), true)
	scene.add_child(body)
	return body


func _shoot(target: Node3D, holder: Node3D, is_owned: bool, removes := true) -> void:
	var what := "%s, owned: %s" % [target.name, is_owned]
	_hits = 0
	await meet()
	if player == 2:
		var from := target.global_position + Vector3(0.1, 0.1, 8)
		scene.get_node("Spawner").spawn("res://arrow.tscn", {position = from, linear_velocity = Vector3(0, 0, -30)}, is_owned)
	await _settle()
	await until("the arrow sticks: " + what, func() -> bool: return _arrow.get_node("SyncedNode").get_holder() == holder)
	var tip := target.to_local(_arrow.global_transform * TIP)
	check("it is at the surface: %s, %s" % [what, tip], tip.distance_to(Vector3(0.1, 0.1, 0.17 if target is SyncedAvatar.HitShape else 0.01)) < 0.03)
	check("it is at the same place for all: " + what, tip.distance_to(await value_of(2, tip)) < 0.005)
	check("the hit is confirmed once: %s, %d" % [what, _hits], _hits == 1)
	if removes:
		await _remove()


func _remove() -> void:
	await meet()
	if _arrow.get_node("SyncedNode").is_authority():
		_arrow.get_node("SyncedNode").despawn()
	await until("the arrow is gone", func() -> bool: return not is_instance_valid(_arrow))
