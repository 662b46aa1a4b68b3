extends Node3D
## One player's avatar, which a [SyncedAvatar] spawns. Its origin is that of the player's play area,
## or the floor below the player's camera.

signal _player_changed

const _Humanoid := preload("humanoid/humanoid.gd")
const _HitShape := preload("hit_shape.gd")
const _NAME_TAG_GAP := 0.12
## Limits the work that a player causes by changing models.
const _MODEL_INTERVAL_MSEC := 500
## The range that XRServer accepts.
const _SCALE_MIN := 0.01
const _SCALE_MAX := 1000.0
## The least determinant of a visible avatar's global basis, as it is and with normalized axes.
const _VOLUME_MIN := 1e-12
const _UNIT_VOLUME_MIN := 1e-3
## Spreads the hues of consecutive players evenly, however many there are.
const _GOLDEN_RATIO := 0.618034

## The player whom the avatar shows. [code]0[/code] until [signal SyncedAvatar.avatar_added].
var player_id := 0
## The color of the surfaces that have no material. It follows from [member player_id]. A change
## applies only to this machine.
var color := Color.WHITE:
	set(value):
		color = value
		if humanoid != null:
			humanoid.color = value
## The player's voice, or [code]null[/code] without [member SyncedAvatar.voice_enabled].
var voice: SyncedVoice
## The player's [member XROrigin3D.world_scale], with which the model and the name tag grow. Without a
## headset, it is [code]1[/code] unless [member SyncedAvatar.keep_model_size] is enabled.
var world_scale := 1.0
## The player's [member SyncedAvatar.model_index]. It comes from the network, and can be any number.
var model_index := 0
## The visible body. [code]null[/code] until [signal SyncedAvatar.avatar_added].
var humanoid: _Humanoid

## The player's eye height in real meters, and the scale of the arms. The owner measures them, and the
## extension validates them.
var _calibration := Vector2.ZERO
var _shown_calibration := Vector2.ZERO
## Differs from the player for a gift, which its owner must despawn.
var _owner_id := 0
var _shown_scale := 1.0
var _is_collapsed := false
var _shown_index := 0
var _next_model_msec := 0
var _models: Array[PackedScene] = []
var _hit_shapes: Array = []

## The node that replicates the avatar's transform.
@onready var synced: SyncedNode = $SyncedNode
## Follows the headset or the camera. Each of the three tracked nodes has a child named SyncedNode.
@onready var head: Node3D = $Head
## Follows the left controller's grip pose.
@onready var left_hand: Node3D = $LeftHand
## Follows the right controller's grip pose.
@onready var right_hand: Node3D = $RightHand
## Shows the player's [member SyncedSession.player_name].
@onready var name_tag: Label3D = $NameTag
@onready var _parts: Array[SyncedNode] = [$Head/SyncedNode, $LeftHand/SyncedNode, $RightHand/SyncedNode]


# Not _process(), which a script that extends this one would replace.
func _notification(what: int) -> void:
	if what == NOTIFICATION_READY:
		set_process(true)
	elif what == NOTIFICATION_PROCESS:
		if not _has_parts():
			set_process(false)
			_set_player(0)
			return
		var id := _find_player()
		if id != player_id or synced.get_owner_id() != _owner_id:
			_owner_id = synced.get_owner_id()
			_set_player(id)
		if humanoid != null and _is_whole():
			_animate()


## Returns [code]true[/code] for the avatar of the player at this machine.
func is_local() -> bool:
	return player_id != 0 and player_id == SyncedSession.get_player_id()


## A modified game can spawn an avatar without its tracked nodes, or despawn them later.
func _has_parts() -> bool:
	return is_instance_valid(head) and is_instance_valid(left_hand) and is_instance_valid(right_hand)


## It can also move an avatar or a part to a level that is not open here, and so out of the tree.
func _is_whole() -> bool:
	return _has_parts() and head.is_inside_tree() and left_hand.is_inside_tree() and right_hand.is_inside_tree() and is_inside_tree()


## An avatar shows only a player who has asked for it, and only while no other player moves a part.
func _find_player() -> int:
	var id := synced.get_accepted_owner_id()
	for part in _parts:
		var part_owner := part.get_owner_id() if is_instance_valid(part) else 0
		if part_owner != id and part_owner != 0:
			return 0
	return id


func _dress(models: Array[PackedScene], show_hands: bool) -> void:
	if humanoid == null:
		humanoid = _Humanoid.new()
		humanoid.name = "Humanoid"
		humanoid.head = head
		humanoid.left_hand = left_hand
		humanoid.right_hand = right_hand
		humanoid.visible = not SyncedSession.is_game_server()
		humanoid.model_changed.connect(_apply_calibration)
	humanoid.color = color
	humanoid.first_person = is_local()
	humanoid.show_hands = show_hands
	humanoid.tracker_prefix = "/synced/%d" % player_id
	_models = models
	_show_model()
	if humanoid.get_parent() == null:
		add_child(humanoid)
	_apply_calibration()


func _apply_calibration() -> void:
	_shown_calibration = _calibration
	if humanoid._poser != null:
		humanoid._poser.set_calibration(_calibration, is_local())


func _share_calibration() -> void:
	if is_local():
		var measured: Vector2 = humanoid._poser.get_calibration()
		# Not compared with the synced value, so that a rejected write is not repeated in every frame.
		if measured.x > 0.0 and measured != _shown_calibration:
			_shown_calibration = measured
			_calibration = measured
	elif _calibration != _shown_calibration:
		_apply_calibration()


## A [param layer] of [code]0[/code] leaves the avatar without hit shapes.
func _set_hit_layer(layer: int) -> void:
	if _hit_shapes.is_empty() and layer != 0 and _has_parts():
		for part: _HitShape.Part in _HitShape.Part.values():
			_hit_shapes.append(_HitShape.new(part))
			var tracked: Node3D = [head, head, left_hand, right_hand][part]
			tracked.add_child(_hit_shapes[-1])
			# The rig takes a hand's last child for something that it carries.
			tracked.move_child(_hit_shapes[-1], 0)
	for shape: _HitShape in _hit_shapes.filter(is_instance_valid):
		shape.collision_layer = layer
		shape.player_id = player_id
		shape._resize(_shown_scale)


func _show_model() -> void:
	_shown_index = model_index
	_next_model_msec = Time.get_ticks_msec() + _MODEL_INTERVAL_MSEC
	var index := model_index if model_index >= 0 and model_index < _models.size() else 0
	humanoid.model = _models[index] if _models else null


func _add_voice(settings: Dictionary[StringName, Variant]) -> void:
	voice = SyncedVoice.new()
	for property in settings:
		voice.set(property, settings[property])
	head.add_child(voice, true)


func _set_player(id: int) -> void:
	if is_instance_valid(voice):
		voice.free()
	voice = null
	player_id = id
	color = Color.from_ok_hsl(fposmod(id * _GOLDEN_RATIO, 1.0), 0.85, 0.68)
	# The session's name, since a synced property would let a player change it at will.
	var player_name: String = SyncedSession.get_players().get(id, "")
	name_tag.text = "Player %d" % id if player_name == "Player" else player_name.strip_escapes()
	name_tag.visible = not is_local()
	_set_hit_layer(0)
	hide()
	_player_changed.emit()


func _resize() -> void:
	var size := clampf(world_scale, _SCALE_MIN, _SCALE_MAX) if is_finite(world_scale) else 1.0
	if size == _shown_scale:
		return
	humanoid.world_scale = size
	name_tag.scale *= size / _shown_scale
	for shape: _HitShape in _hit_shapes.filter(is_instance_valid):
		shape._resize(size)
	_shown_scale = size


## Each synced transform can be inverted, but the product of nested ones may not be. The skeleton's
## modifiers would then print errors in every frame.
func _hide_if_collapsed() -> void:
	var axes := global_basis
	var volume := absf(axes.determinant())
	var is_solid := volume > _UNIT_VOLUME_MIN * axes.x.length() * axes.y.length() * axes.z.length()
	var is_collapsed := not (is_solid and volume > _VOLUME_MIN and volume < 1.0 / _VOLUME_MIN)
	if is_collapsed != _is_collapsed:
		_is_collapsed = is_collapsed
		humanoid.visible = not is_collapsed and not SyncedSession.is_game_server()


func _animate() -> void:
	_hide_if_collapsed()
	_share_calibration()
	if world_scale != _shown_scale:
		_resize()
	if model_index != _shown_index and Time.get_ticks_msec() >= _next_model_msec:
		_show_model()
	name_tag.position = head.position + Vector3.UP * (humanoid._crown + _NAME_TAG_GAP) * _shown_scale
	if voice != null:
		humanoid.mouth_opening = voice.get_level()
