extends "res://addons/synced_node/testing/player_test.gd"
## Player 2 attacks player 3, and the host is the referee.

const HEADS: Array[Vector3] = [Vector3(5, 1.6, 0), Vector3(0, 1.6, 1.4), Vector3(0, 1.6, 0)]
const ATTACKING_HAND := Vector3(0, 1.6, 0.9)
const RAISED := 2.0
const SWING_RAD_S := 10.0

var _hand: Node3D
var _confirmed := []
var _predicted := 0
var _ball: RigidBody3D


func _test() -> void:
	await _begin()
	await _expect("a swing hits", _swing, ["HeadShape"])
	check("only the two players have predicted it", (_predicted > 0) == (player > 1))
	await _place(3, Vector3(0.5, 2.25, 0.25), Basis(Vector3.UP, PI / 2))
	await _expect("a thin blade blocks the whole swing", _swing, ["Sword3"])
	await _place(3, Vector3(1, 1, 0), Basis.IDENTITY)
	await _place(2, Vector3(0, 1.1, 3), Basis.IDENTITY)
	await _expect("a shot hits", scene.get_node("Sword2").fire, ["TorsoShape"])
	for is_owned: bool in [true, false]:
		await _expect("a ball from the hand hits", _throw.bind(is_owned), ["TorsoShape"])
		await until("the ball has stopped", func() -> bool: return _ball.linear_velocity.z > -2.0)
		await meet()
		if player == (2 if is_owned else 1):
			_ball.get_node("SyncedNode").despawn()


func _begin() -> void:
	await open("res://arena.tscn")
	scene.get_node("Camera").position = HEADS[player - 1]
	var avatars := scene.get_node("SyncedAvatar")
	for id in range(1, 4):
		var ray := PhysicsRayQueryParameters3D.create(HEADS[id - 1] + Vector3.UP, HEADS[id - 1], 2)
		await until("a ray finds player %d" % id, func() -> bool:
			var hit: Dictionary = scene.get_world_3d().direct_space_state.intersect_ray(ray)
			return hit and hit.collider.player_id == id and avatars.get_nearest_avatar(ray.from).player_id == id)
	_hand = avatars.get_avatar().right_hand
	await _place(2, ATTACKING_HAND, Basis(Vector3.RIGHT, RAISED))
	await _place(3, Vector3(1, 1, 0), Basis.IDENTITY)
	if player > 1:
		var sword := scene.get_node("Sword%d" % player)
		sword.global_transform = _hand.global_transform
		sword.get_node("SyncedGrab").grab(_hand.get_node("SyncedNode"))
	await until("both are armed", func() -> bool: return scene.get_node("Sword2/SyncedGrab").is_held() and scene.get_node("Sword3/SyncedGrab").is_held())
	_listen(scene.get_node("Sword2"))
	scene.get_node("Spawner").spawned.connect(_listen)


func _listen(thing: RigidBody3D) -> void:
	_ball = thing
	thing.get_node("SyncedNode").contact_predicted.connect(func(contact: Dictionary) -> void: _predicted += signi(contact.other_player_id))
	thing.get_node("SyncedNode").contact_confirmed.connect(func(contact: Dictionary) -> void:
		if contact.other_player_id == 0:
			return
		check("the contact names the defender", contact.other_collider is not SyncedAvatar.HitShape or contact.other_player_id == contact.other_collider.player_id)
		_confirmed.append(str(contact.other_collider.name)))


func _expect(what: String, attack: Callable, wanted: Array) -> void:
	if attack == _swing:
		await _place(2, ATTACKING_HAND, Basis(Vector3.RIGHT, RAISED))
	await _settle()
	_confirmed.clear()
	await meet()
	if player == 2:
		await attack.call()
	await _settle()
	check("%s: %s" % [what, _confirmed], _confirmed == wanted)


## Waits until the referee has decided, and this game has applied all of its verdicts.
func _settle() -> void:
	await meet()
	await get_tree().create_timer(1.0).timeout
	for turn in 2:
		await meet()
		var sequence: int = _hand.get_node("SyncedNode").request_ownership()
		while await SyncedSession.mutation_confirmed != sequence:
			pass


func _place(id: int, position: Vector3, basis: Basis) -> void:
	if player == id:
		await create_tween().tween_property(_hand, "global_transform", Transform3D(basis, position), 0.4).finished
	await meet()


func _swing() -> void:
	var turn := func(angle: float) -> void: _hand.global_basis = Basis(Vector3.RIGHT, angle)
	await create_tween().tween_method(turn, RAISED, 0.0, RAISED / SWING_RAD_S).finished


func _throw(is_owned: bool) -> void:
	var from := Vector3(2, 1.1, 2)
	await create_tween().tween_property(_hand, "global_position", from, 0.4).finished
	await get_tree().create_timer(0.3).timeout
	scene.get_node("Spawner").spawn("res://ball.tscn", {position = from, linear_velocity = Vector3(-5, 0, -4.83)}, is_owned)
