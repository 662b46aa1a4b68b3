extends Node3D
## One player's avatar, which a [SyncedAvatar] spawns. Its origin is that of the player's play area,
## or the floor below the player's camera.

signal _player_changed

const _Humanoid := preload("humanoid/humanoid.gd")
const _HitShape := preload("hit_shape.gd")
## The group by which the extension knows that a player allows others to hold on.
const _HOLDABLE := &"_synced_holdable"
const _NAME_TAG_GAP := 0.12
const _AWAY_COLOR := Color(0.55, 0.57, 0.6)
## Limits the work that a player causes by changing models.
const _MODEL_INTERVAL_USEC := 500_000
## The range that XRServer accepts.
const _SCALE_MIN := 0.01
const _SCALE_MAX := 1000.0
## Spreads the hues of consecutive players evenly, however many there are.
const _GOLDEN_RATIO := 0.618034

## The player whom the avatar shows. [code]0[/code] until [signal SyncedAvatar.avatar_added].
var player_id := 0
## The color of the surfaces that have no material. It follows from [member player_id]. A change
## applies only to this machine. The avatar of a player who is away is gray instead.
var color := Color.WHITE:
	set(value):
		color = value
		if humanoid != null:
			humanoid.color = _AWAY_COLOR if _is_away else value
## The player's voice, or [code]null[/code] without [member SyncedAvatar.voice_enabled].
var voice: SyncedVoice
## The player's [member XROrigin3D.world_scale], with which the model and the name tag grow. Without a
## headset, it is [code]1[/code] unless [member SyncedAvatar.keep_model_size] is enabled.
var world_scale := 1.0
## The player's [member SyncedAvatar.model_index]. It comes from the network, and can be any number.
var model_index := 0
## The player's [member SyncedAvatar.can_be_held].
var can_be_held := false:
	set(value):
		can_be_held = value
		if value:
			add_to_group(_HOLDABLE)
		elif is_in_group(_HOLDABLE):
			remove_from_group(_HOLDABLE)
## The visible body. [code]null[/code] until [signal SyncedAvatar.avatar_added].
var humanoid: _Humanoid

## The player's eye height in real meters, and the scale of the arms. The owner measures them, and the
## extension validates them.
var _calibration := Vector2.ZERO
var _shown_calibration := Vector2.ZERO
## The eye height that this machine has measured for its own player, or 0.
var _measured_height := 0.0
## Differs from the player for a gift, which its owner must despawn.
var _owner_id := 0
var _shown_scale := 1.0
## From the head to the name tag.
var _tag_offset := Vector3.ZERO
var _is_collapsed := false
var _is_away := false
## The name tag's text without the note for a player who is away.
var _shown_name := ""
## The results of [method _is_whole] and [method is_local], which rarely change.
var _was_whole := false
var _was_local := false
var _shown_index := 0
var _next_model_usec := 0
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
## The extension's [code]SyncedAvatarMonitor[/code].
@onready var _monitor := SyncedSpawner._create_avatar_monitor(self, [head, left_hand, right_hand])


# Not _process(), which a script that extends this one would replace.
func _notification(what: int) -> void:
	if what == NOTIFICATION_READY:
		set_process(true)
	elif what == NOTIFICATION_PROCESS:
		if _monitor.poll():
			_follow_monitor()
			# The handlers of a new avatar may have removed a part.
			if not _is_whole():
				return
		if _was_whole and humanoid != null:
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


func _follow_monitor() -> void:
	_was_whole = _is_whole()
	if not _has_parts():
		set_process(false)
		_set_player(0)
		return
	if _monitor.is_collapsed() != _is_collapsed:
		_is_collapsed = not _is_collapsed
		_show_humanoid()
	if _monitor.get_player_id() != player_id or _monitor.get_owner_id() != _owner_id:
		_owner_id = _monitor.get_owner_id()
		_set_player(_monitor.get_player_id())


func _dress(models: Array[PackedScene], show_hands: bool) -> void:
	if humanoid == null:
		humanoid = _Humanoid.new()
		humanoid.name = "Humanoid"
		humanoid.head = head
		humanoid.left_hand = left_hand
		humanoid.right_hand = right_hand
		_show_humanoid()
		humanoid.model_changed.connect(_apply_calibration)
		humanoid.model_changed.connect(_measure_tag_offset)
	color = color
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
	var measured: Vector2 = humanoid._poser.get_calibration()
	_measured_height = measured.x
	# Not compared with the synced value, so that a rejected write is not repeated in every frame.
	if measured.x > 0.0 and measured != _shown_calibration:
		_shown_calibration = measured
		_calibration = measured


## A [param layer] of [code]0[/code] leaves the avatar without hit shapes.
func _set_hit_layer(layer: int, can_punch := false) -> void:
	if _hit_shapes.is_empty() and layer != 0 and _has_parts():
		for part: _HitShape.Part in _HitShape.Part.values():
			_hit_shapes.append(_HitShape.new(part))
			var tracked: Node3D = [head, head, left_hand, right_hand][part]
			tracked.add_child(_hit_shapes[-1])
			# The rig takes a hand's last child for something that it carries.
			tracked.move_child(_hit_shapes[-1], 0)
	for shape: _HitShape in _hit_shapes.filter(is_instance_valid):
		shape.collision_layer = layer
		if can_punch and shape.get_parent() != head:
			shape.collision_mask = layer
		shape.player_id = player_id
		shape._resize(_shown_scale)


func _show_model() -> void:
	_shown_index = model_index
	_next_model_usec = SyncedSession._get_ticks_usec() + _MODEL_INTERVAL_USEC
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
	_was_local = is_local()
	color = Color.from_ok_hsl(fposmod(id * _GOLDEN_RATIO, 1.0), 0.85, 0.68)
	# The session's name, since a synced property would let a player change it at will.
	var player_name: String = SyncedSession.get_players().get(id, "")
	name_tag.text = "Player %d" % id if player_name == "Player" else player_name.strip_escapes()
	_is_away = false
	_show_away(id != 0 and SyncedSession.is_away(id))
	name_tag.visible = not is_local()
	_set_hit_layer(0)
	hide()
	_player_changed.emit()


func _show_away(is_away: bool) -> void:
	if _is_away == (is_away and not is_local()):
		return
	_is_away = not _is_away
	color = color
	# A game may have changed the text, so it is taken from the tag.
	if _is_away:
		_shown_name = name_tag.text
	name_tag.text = tr("%s (away)") % _shown_name if _is_away else _shown_name


func _resize() -> void:
	var size := clampf(world_scale, _SCALE_MIN, _SCALE_MAX) if is_finite(world_scale) else 1.0
	if size == _shown_scale:
		return
	humanoid.world_scale = size
	name_tag.scale *= size / _shown_scale
	for shape: _HitShape in _hit_shapes.filter(is_instance_valid):
		shape._resize(size)
	_shown_scale = size
	_measure_tag_offset()


func _measure_tag_offset() -> void:
	_tag_offset = Vector3.UP * (humanoid._crown + _NAME_TAG_GAP) * _shown_scale


func _show_humanoid() -> void:
	if humanoid != null:
		humanoid.visible = not _is_collapsed and not SyncedSession.is_game_server()


func _animate() -> void:
	if _was_local:
		_share_calibration()
	elif _calibration != _shown_calibration:
		_apply_calibration()
	if world_scale != _shown_scale:
		_resize()
	if model_index != _shown_index and SyncedSession._get_ticks_usec() >= _next_model_usec:
		_show_model()
	# The engine's methods are faster than its properties, which are looked up by name.
	name_tag.set_position(head.get_position() + _tag_offset)
	if voice != null:
		var level := voice.get_level()
		if level != humanoid.mouth_opening:
			humanoid.mouth_opening = level
