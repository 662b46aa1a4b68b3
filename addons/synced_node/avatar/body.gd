extends Node3D
## One player's avatar, which a [SyncedAvatar] spawns. Its origin is that of the player's play area,
## or the floor below the player's camera.

signal _player_changed

const _NAME_TAG_HEIGHT := 0.25
const _MOUTH_STRETCH_MAX := 5.0
## The range that XRServer accepts.
const _SCALE_MIN := 0.01
const _SCALE_MAX := 1000.0
## Spreads the hues of consecutive players evenly, however many there are.
const _GOLDEN_RATIO := 0.618034

## The player whom the avatar shows. [code]0[/code] until [signal SyncedAvatar.avatar_added].
var player_id := 0
## The color of the surfaces that have no material. It follows from [member player_id]. A change
## applies only to this machine.
var color := Color.WHITE:
	set(value):
		color = value
		_paint.albedo_color = value
## The player's voice, or [code]null[/code] without [member SyncedAvatar.voice_enabled].
var voice: SyncedVoice
## The player's [member XROrigin3D.world_scale], or [code]1[/code] without a headset. The models and
## the name tag grow with it.
var world_scale := 1.0

var _shown_scale := 1.0
var _paint := StandardMaterial3D.new()
## The nodes that bend with the grip, by the SyncedNode of their hand.
var _fingers: Dictionary[SyncedNode, Node3D] = {}
var _mouth: Node3D
var _closed_mouth_height := 1.0
## The index of the mouth's blend shape in each part of the head that has it.
var _mouth_shapes: Dictionary[MeshInstance3D, int] = {}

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


# Not _process(), which a script that extends this one would replace.
func _notification(what: int) -> void:
	if what == NOTIFICATION_READY:
		set_process(true)
	elif what == NOTIFICATION_PROCESS:
		if not _is_whole():
			set_process(false)
			_set_player(0)
			return
		if synced.get_owner_id() != player_id:
			_set_player(synced.get_owner_id())
		_animate()


## Returns [code]true[/code] for the avatar of the player at this machine.
func is_local() -> bool:
	return player_id != 0 and player_id == SyncedSession.get_player_id()


## A modified game can spawn an avatar without its tracked nodes, or despawn them later.
func _is_whole() -> bool:
	return is_instance_valid(head) and is_instance_valid(left_hand) and is_instance_valid(right_hand)


## Replaces the models that are not null, and paints all of them.
func _dress(head_model: Resource, hand_model: Resource, show_hands: bool, mouth_shape: StringName) -> void:
	hide()
	_paint.roughness = 0.55
	_fit($Head/Model, head_model)
	_find_mouth($Head/Model, mouth_shape)
	for hand: Node3D in [left_hand, right_hand]:
		var model: Node3D = hand.get_node(^"Model")
		model.visible = show_hands
		_fit(model, hand_model)
		var fingers := model.find_child("Fingers", true, false) as Node3D
		if fingers != null and hand_model == null:
			_fingers[hand.get_node(^"SyncedNode") as SyncedNode] = fingers


func _fit(model: Node3D, replacement: Resource) -> void:
	if replacement != null:
		for child in model.get_children():
			child.free()
	if replacement is PackedScene:
		model.add_child(replacement.instantiate())
	elif replacement is Mesh:
		var part := MeshInstance3D.new()
		part.mesh = replacement
		model.add_child(part)
	for part: MeshInstance3D in model.find_children("*", "MeshInstance3D", true, false):
		for surface in part.get_surface_override_material_count():
			if part.get_active_material(surface) == null:
				part.set_surface_override_material(surface, _paint)


func _find_mouth(model: Node3D, shape: StringName) -> void:
	for part: MeshInstance3D in model.find_children("*", "MeshInstance3D", true, false):
		var index := part.find_blend_shape_by_name(shape) if part.mesh != null else -1
		if index >= 0:
			_mouth_shapes[part] = index
	if _mouth_shapes.is_empty():
		_mouth = model.find_child("Mouth", true, false) as Node3D
	if _mouth != null:
		_closed_mouth_height = _mouth.scale.y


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
	name_tag.text = "Player %d" % id if player_name == "Player" else player_name
	name_tag.visible = not is_local()
	if is_instance_valid(head):
		head.get_node(^"Model").visible = not is_local()
	hide()
	_player_changed.emit()


func _resize() -> void:
	var size := clampf(world_scale, _SCALE_MIN, _SCALE_MAX) if is_finite(world_scale) else 1.0
	if size == _shown_scale:
		return
	for part: Node3D in [head, left_hand, right_hand]:
		var model: Node3D = part.get_node(^"Model")
		model.position *= size / _shown_scale
		model.scale *= size / _shown_scale
	name_tag.scale *= size / _shown_scale
	_shown_scale = size


func _animate() -> void:
	_resize()
	name_tag.position = head.position + Vector3.UP * _NAME_TAG_HEIGHT * _shown_scale
	for hand in _fingers:
		_fingers[hand].rotation.z = lerpf(-0.15, -1.5, hand.get_controls().get("grip", 0.0))
	var level := voice.get_level() if voice != null else 0.0
	if _mouth != null:
		_mouth.scale.y = _closed_mouth_height * lerpf(1.0, _MOUTH_STRETCH_MAX, level)
	for part in _mouth_shapes:
		part.set_blend_shape_value(_mouth_shapes[part], level)
