extends "res://addons/synced_node/testing/player_test.gd"
## Player 2 reaches for player 3, who runs away. The host is the referee.

const RUN_M_S := 5.0
const NEAR_M := 0.75
const FAR_M := 2.0

var _velocity := Vector3.ZERO
var _gap_m := FAR_M
var _is_chasing := false
var _seen := 0
var _tags := 0


func _test() -> void:
	await open("res://track.tscn")
	var avatars := scene.get_node("SyncedAvatar")
	scene.get_node("Camera").position = [Vector3(9, 1.6, 0), Vector3(0, 1.6, 3), Vector3(0, 1.6, 0)][
		player - 1
	]
	await until("all avatars", func() -> bool: return avatars.get_avatars().size() == 3)
	await get_tree().create_timer(1.5).timeout
	var own: Node3D = avatars.get_avatar()
	own.left_hand.position = Vector3(-0.3, 1.0, -0.3)
	own.right_hand.position = Vector3(0, 1.2, -0.6) if player == 2 else Vector3(0.3, 1.0, -0.3)
	var fist: SyncedNode = avatars.get_avatar(2).right_hand.get_node("SyncedNode")
	fist.contact_predicted.connect(func(_contact: Dictionary) -> void: _seen += 1)
	fist.contact_confirmed.connect(func(_contact: Dictionary) -> void: _tags += 1)
	await meet()
	_is_chasing = player == 2
	_velocity = Vector3.FORWARD * RUN_M_S if player == 3 else Vector3.ZERO
	await get_tree().create_timer(1.5).timeout
	for reach: int in 5:
		await _reach(NEAR_M)
		check("reach %d has tagged: %d" % [reach, _tags], _tags == reach + 1)
	await _reach(NEAR_M + 0.3)
	check("a reach that falls short is no tag", _tags == 5)
	await _reach_for_one_who_swerves()


func _physics_process(delta: float) -> void:
	if not scene:
		return
	var camera: Camera3D = scene.get_node("Camera")
	camera.position += _velocity * delta
	if _is_chasing:
		var head: Node3D = scene.get_node("SyncedAvatar").get_avatar(3).head
		camera.position.z = move_toward(camera.position.z, head.global_position.z + _gap_m, 9 * delta)


func _reach(gap_m: float) -> void:
	await meet()
	await create_tween().tween_property(self, "_gap_m", gap_m, 0.5).finished
	await get_tree().create_timer(0.3).timeout
	await create_tween().tween_property(self, "_gap_m", FAR_M, 0.5).finished
	await get_tree().create_timer(0.7).timeout


## The runner turns as the fist touches its picture, which the attacker's screen shows too late.
func _reach_for_one_who_swerves() -> void:
	await meet()
	if player == 2:
		var before := _seen
		create_tween().tween_property(self, "_gap_m", NEAR_M, 0.5)
		await until("the attacker sees a tag", func() -> bool: return _seen > before)
	await meet()
	if player == 3:
		_velocity = Vector3(1, 0, -1) * RUN_M_S * 1.5
	await get_tree().create_timer(1.5).timeout
	check("a runner who swerves escapes", _tags == 5)
	_is_chasing = false
	await meet()
