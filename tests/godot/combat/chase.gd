extends "res://addons/synced_node/testing/player_test.gd"
## Player 2 reaches for player 3, who runs away. The host is the referee.

const RUN_M_S := 5.0
const NEAR_M := 0.75
const FAR_M := 2.0
const SWERVES := 3
const LONG_FRAME_USEC := 60_000

var reaches := 5
## The share of the tags on the attacker's screen that must count.
var share_min := 1.0

var _velocity := Vector3.ZERO
var _gap_m := FAR_M
var _is_chasing := false
var _is_aiming := true
var _tags := 0
## The session times of the tags that this game's own ticks have found.
var _seen: Array[int] = []
var _predicted_in_frame := -1
## The session times of the last frame, and of the start and the end of each long one.
var _frame_at := 0
var _long_frames := []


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
	fist.contact_predicted.connect(_on_predicted)
	fist.contact_confirmed.connect(_on_confirmed)
	await meet()
	_is_chasing = player == 2
	_velocity = Vector3.FORWARD * RUN_M_S if player == 3 else Vector3.ZERO
	await get_tree().create_timer(1.5).timeout
	for reach: int in reaches:
		await _reach(NEAR_M)
	var seen: int = await value_of(2, _seen.size())
	check("the attacker has seen %d tags" % seen, seen >= reaches * share_min)
	check("%d of %d tags count" % [_tags, seen], _tags >= seen * share_min and _tags <= seen)
	_tags = 0
	await _reach(NEAR_M + 0.3)
	check("a reach that falls short is no tag", _tags == 0)
	var swerves := 0
	while swerves < SWERVES:
		var is_in_time := await _reach_for_one_who_swerves()
		if is_in_time:
			check("a runner who swerves escapes", _tags == 0)
			swerves += 1
	_is_chasing = false


func _process(_delta: float) -> void:
	var now := SyncedSession.get_session_time_usec()
	if _frame_at > 0 and now - _frame_at > LONG_FRAME_USEC:
		_long_frames.append([_frame_at, now])
	_frame_at = now


func _physics_process(delta: float) -> void:
	if not scene:
		return
	var camera: Camera3D = scene.get_node("Camera")
	camera.position += _velocity * delta
	if _is_chasing:
		var head: Vector3 = scene.get_node("SyncedAvatar").get_avatar(3).head.global_position
		camera.position.z = move_toward(camera.position.z, head.z + _gap_m, 9 * delta)
		if _is_aiming:
			camera.position.x = move_toward(camera.position.x, head.x, 9 * delta)


func _on_predicted(contact: Dictionary) -> void:
	_seen.append(contact.time_usec)
	_predicted_in_frame = Engine.get_process_frames()


func _on_confirmed(contact: Dictionary) -> void:
	_tags += 1
	# A contact that a game has not seen is predicted just before it is confirmed.
	var is_unseen: bool = (
		_predicted_in_frame == Engine.get_process_frames() and _seen.back() == contact.time_usec
	)
	if player == 2:
		check("the attacker's screen has shown the tag", not is_unseen)


func _reach(gap_m: float) -> void:
	await meet()
	await create_tween().tween_property(self, "_gap_m", gap_m, 0.5).finished
	await get_tree().create_timer(0.3).timeout
	await create_tween().tween_property(self, "_gap_m", FAR_M, 0.5).finished
	await get_tree().create_timer(0.7).timeout


## The runner turns as the fist touches its picture, which the attacker's screen shows too late.
## Returns false if a long frame of either player has delayed the turn.
func _reach_for_one_who_swerves() -> bool:
	await meet()
	_tags = 0
	_is_aiming = false
	if player == 2:
		var before := _seen.size()
		create_tween().tween_property(self, "_gap_m", NEAR_M, 0.5)
		await until("the attacker sees a tag", func() -> bool: return _seen.size() > before)
	await meet()
	if player == 3:
		_velocity = Vector3(1, 0, -1) * RUN_M_S * 1.5
	await get_tree().create_timer(0.5).timeout
	_gap_m = FAR_M
	_velocity = Vector3.FORWARD * RUN_M_S if player == 3 else Vector3.ZERO
	await get_tree().create_timer(0.7).timeout
	_is_aiming = true
	await get_tree().create_timer(1.0).timeout
	var seen_at: int = await value_of(2, _seen.back() if player == 2 else 0)
	var frames: Array = await value_of(2, _long_frames)
	frames = frames + await value_of(3, _long_frames)
	return not frames.any(
		func(frame: Array) -> bool: return frame[1] > seen_at and frame[0] < seen_at + 2 * LONG_FRAME_USEC
	)
