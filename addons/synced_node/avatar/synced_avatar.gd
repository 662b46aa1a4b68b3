@tool
@icon("res://addons/synced_node/icons/synced_avatar.svg")
class_name SyncedAvatar
extends SyncedSpawner
## Gives every player a humanoid body, a name tag and a voice.
##
## Add one to a 3D scene. It spawns this player's avatar in every session, and also without one. The
## avatar follows the headset and the controllers, or else the camera. A game server has no avatar.
## See [code]docs/avatars.md[/code].

## Emitted on every machine when a player's avatar has appeared, including this player's own.
signal avatar_added(avatar: Body)

## One player's avatar.
const Body := preload("body.gd")
## The visible part of an avatar.
const Humanoid := preload("humanoid/humanoid.gd")
## A part of an avatar that can be hit.
const HitShape := preload("hit_shape.gd")
const _Rig := preload("rig.gd")
const _Handhold := preload("handhold.gd")
const _PersonalSpace := preload("../safety/personal_space.gd")
const _DEFAULT_SCENE := "res://addons/synced_node/avatar/body.tscn"

## The [XROrigin3D] or [Camera3D] that this player's avatar follows. If empty, it follows the
## headset, or else the current camera. Visibility and voices are measured from the same camera.
@export var follow: Node3D
## If not [code]0[/code], the players start on a circle of this radius and face its center, which is
## where the scene has the camera or the [XROrigin3D]. That node is moved. The place follows from the
## player's id, so a newcomer does not take the place of a player who has left. Leave it at
## [code]0[/code] if your game places its players.
@export_range(0.0, 10.0, 0.1, "or_greater", "suffix:m") var circle_radius := 0.0
## The key that calls [method wave].
@export var wave_key := KEY_Q
## Without a headset, the hands hang down, rise while they hold something, and wave. Disable this while
## your own script moves the avatar's [code]left_hand[/code] and [code]right_hand[/code].
@export var animate_hands := true
## Another player fades out on this machine while their head or body is within this distance of this
## player's head or torso, or an arm within half of it. It grows with this player's
## [member XROrigin3D.world_scale]. [code]0[/code] disables it. See [code]docs/safety.md[/code].
## Everything below the avatar fades, but its voice and its colliders keep working.
@export_range(0.0, 2.0, 0.05, "or_greater", "suffix:m") var personal_space := 0.45
## If any layer is set, each avatar has an [AnimatableBody3D] on these layers for its head, its torso
## and each hand. See [code]docs/combat.md[/code].
@export_flags_3d_physics var hit_layer := 0:
	set(value):
		hit_layer = value
		for avatar in get_avatars():
			avatar._set_hit_layer(value, can_punch)
## If [code]true[/code], bare hands strike the hit shapes of other players, and guard against their
## strokes. [signal SyncedSession.contact_confirmed] reports both. This needs a [member hit_layer].
## Set it to the same value for all players, before the node enters the tree.
@export var can_punch := false
## If [code]true[/code], other players can hold on to this player's hands, by closing their grip
## within 20 cm of one. This player then carries them along. Disabling it lets them go.
## See [method hold_on].
@export var can_be_held := false:
	set(value):
		can_be_held = value
		if _is_alive(_own):
			_own.can_be_held = value

@export_group("Appearance")
## The scenes with a humanoid skeleton among which players choose. An empty list or entry stands for
## the default model. Surfaces without a material get the player's color.
## See [code]docs/customizing_avatars.md[/code].
@export var models: Array[PackedScene] = []:
	set(value):
		models = value
		update_configuration_warnings()
		_dress_all()
## This player's choice among the [member models], which all players see. It can change at any time.
## A number outside the list shows the first model.
@export var model_index := 0:
	set(value):
		model_index = value
		if _is_alive(_own):
			_own.model_index = value
## If [code]true[/code], this player's model keeps its own size, and [member XROrigin3D.world_scale] is
## set so that the player's eyes are at the model's. Without a headset, the camera is raised or lowered
## instead. If [code]false[/code], the model is scaled to the player.
## A model that keeps its size must be imported in meters. A script that sets the camera's height
## must keep it 1.6 m times the avatar's [code]world_scale[/code] above the floor. Set [member
## follow] if the game has other cameras.
@export var keep_model_size := false
## Disable this if the game draws the hands in another way. The arms then end at the wrists.
@export var show_hands := true:
	set(value):
		show_hands = value
		_dress_all()
## The scene of each avatar. To add nodes or synced properties, inherit from the default scene.
@export_file("*.tscn", "*.scn") var body_scene := _DEFAULT_SCENE:
	set(value):
		body_scene = value
		spawnable_scenes = [value]

@export_group("Voice")
## If [code]false[/code], new avatars have no [SyncedVoice], so that this player neither speaks nor
## hears.
@export var voice_enabled := true:
	set(value):
		voice_enabled = value
		update_configuration_warnings()
## Sets [member SyncedVoice.microphone_muted], also for later avatars.
@export var microphone_muted := false:
	set(value):
		microphone_muted = value
		_set_on_voices(&"microphone_muted", value)
## Sets [member SyncedVoice.activation], also for later avatars.
@export var activation := SyncedVoice.ACTIVATION_VOICE:
	set(value):
		activation = value
		_set_on_voices(&"activation", value)
## Sets [member SyncedVoice.push_to_talk_action], also for later avatars.
@export var push_to_talk_action := &"":
	set(value):
		push_to_talk_action = value
		_set_on_voices(&"push_to_talk_action", value)
## Sets [member SyncedVoice.echo_cancellation], also for later avatars. Until a script sets it, the
## voices on Android cancel echo anyway.
@export var echo_cancellation := false:
	set(value):
		echo_cancellation = value
		_set_on_voices(&"echo_cancellation", value)
## Sets [member SyncedVoice.max_distance], also for later avatars.
@export_range(0.0, 200.0, 1.0, "or_greater", "suffix:m") var max_distance := 25.0:
	set(value):
		max_distance = value
		_set_on_voices(&"max_distance", value)

## The properties of [SyncedVoice] that have been set on this node.
var _voice_settings: Dictionary[StringName, Variant] = {}
var _rig := _Rig.new()
var _handhold := _Handhold.new()
var _space := _PersonalSpace.new()
var _avatars: Dictionary[int, Body] = {}
## This player's avatar, also before the server has confirmed it.
var _own: Body
## The avatars that this player owns but does not use. They are despawned, to make room for its own.
var _unwanted: Array = []
## Whether this player may lack an avatar. It is cleared by an attempt to spawn one, so that a
## rejected spawn is not repeated in every frame.
var _is_due := true


func _init() -> void:
	spawnable_scenes = [body_scene]
	spawn_path = ^"."
	limit_per_player = 1
	spawned.connect(_on_spawned)
	child_entered_tree.connect(_arm)


func _ready() -> void:
	if Engine.is_editor_hint():
		ProjectSettings.settings_changed.connect(update_configuration_warnings)
	if Engine.is_editor_hint() or SyncedSession.is_game_server():
		set_process(false)
		set_process_unhandled_key_input(false)
		return
	if follow != null and not (follow is XROrigin3D or follow is Camera3D):
		push_error("SyncedAvatar at %s: Follow must be an XROrigin3D or a Camera3D. The current camera is used." % get_path())
	_dress_all()
	# A session that starts before the first frame needs to know where the player is.
	_rig.find(_get_followed())
	# After the scripts that move the camera.
	process_priority = maxi(process_priority, 1000)
	SyncedSession.session_joined.connect(_on_session_joined)
	SyncedSession.session_left.connect(_request_spawn)
	SyncedSession.player_level_changed.connect(_update_presence.unbind(1))
	SyncedSession.player_away_changed.connect(_on_player_away_changed)
	SyncedSession.moderation.player_blocked_changed.connect(_update_presence.unbind(1))
	tree_exiting.connect(_space.withdraw)
	tree_exiting.connect(_rig.fit.bind(null))
	set_meta(&"_observes_only", ["session_failed"])
	SyncedSession.session_failed.connect(_request_spawn.unbind(2))


func _process(delta: float) -> void:
	if _is_due and not SyncedSession.is_changing_room():
		_spawn_own()
	var own := _own if is_instance_valid(_own) else null
	var may_hold_on := _handhold.is_active or get_tree().has_group(Body._HOLDABLE)
	if may_hold_on:
		_handhold.note_hands(own)
	if own != null:
		_rig.move(own, _get_followed(), keep_model_size, animate_hands, delta)
	if may_hold_on:
		_handhold.update(own, _rig.get_root(), _avatars)
	_space.update(personal_space, own, _avatars, delta)


func _unhandled_key_input(event: InputEvent) -> void:
	if event is InputEventKey and event.pressed and wave_key != KEY_NONE and event.keycode == wave_key:
		wave()


func _validate_property(property: Dictionary) -> void:
	if property.name in ["spawnable_scenes", "spawn_path", "spawn_properties", "limit_per_player"]:
		property.usage = PROPERTY_USAGE_NONE


func _get_configuration_warnings() -> PackedStringArray:
	var warnings := PackedStringArray()
	for model in models:
		var problem := Humanoid._check(model) if model != null else ""
		if problem:
			warnings.append(problem)
	if voice_enabled and not ProjectSettings.get_setting("audio/driver/enable_input"):
		warnings.append("Audio input is disabled, so no player can speak. Enable audio/driver/enable_input in the project settings, or disable Voice Enabled.")
	return warnings


## Returns a player's avatar, or [code]null[/code] if it has not appeared yet. A [param player_id]
## of [code]0[/code] means this player.
func get_avatar(player_id := 0) -> Body:
	var avatar: Variant = _avatars.get(player_id if player_id != 0 else SyncedSession.get_player_id())
	# The avatar of a leaving player is despawned just before player_left, and freed after it.
	var is_other: bool = SyncedSession.is_joined() and is_instance_valid(avatar) and not avatar.is_local()
	return avatar if is_other or _is_alive(avatar) else null


## Returns the avatars of all players, including this player's own. Those of blocked players and of
## players in other levels are hidden and disabled.
func get_avatars() -> Array[Body]:
	var avatars: Array[Body] = []
	avatars.assign(_avatars.values().filter(_is_alive))
	return avatars


## Returns the avatar whose head is nearest to a global position, or [code]null[/code] if there is
## none. Only the players in this level count, including this one, but not those who are absent.
func get_nearest_avatar(to: Vector3) -> Body:
	var nearest: Body
	for avatar in get_avatars():
		var is_here := avatar._is_whole() and (SyncedSession.is_game_server() or SyncedSession.is_in_same_level(avatar.player_id))
		if is_here and not SyncedSession.is_absent(avatar.player_id) and (nearest == null or avatar.head.global_position.distance_to(to) < nearest.head.global_position.distance_to(to)):
			nearest = avatar
	return nearest


## Waves this player's right hand for a moment. Has no effect in a headset.
func wave() -> void:
	_rig.wave()


## Makes this player hold on to another with [param own_hand], until [method let_go]. Each hand is
## the [code]left_hand[/code] or the [code]right_hand[/code] of an avatar. The [XROrigin3D] or the
## camera then moves so that the hands keep their present distance, however large, or its
## [CharacterBody3D] if it is in one. Walls and floors do not stop it. Afterward, such a body is left
## to the game's gravity, and a bare origin returns to the holder's floor. The holder is never moved.
## Returns [code]false[/code] if the other player has not enabled [member can_be_held], is hidden,
## or holds on to this one. In every game, the avatar's [method SyncedNode.get_holder] returns
## [param other_hand].
func hold_on(own_hand: Node3D, other_hand: Node3D) -> bool:
	return _is_alive(_own) and _handhold.begin(_own, own_hand, other_hand)


## Ends [method hold_on]. A player who is in no [CharacterBody3D] returns to the former height,
## relative to the other player's floor.
func let_go() -> void:
	_handhold.end(_own if _is_alive(_own) else null, _rig.get_root())


func _dress_all() -> void:
	if Engine.is_editor_hint() or not is_inside_tree():
		return
	# Now, so that no frame is delayed when a player chooses a model.
	for model in models:
		if model != null:
			Humanoid._prepare(model, self)
	for avatar in get_avatars():
		avatar._dress(models, show_hands)


func _set_on_voices(property: StringName, value: Variant) -> void:
	_voice_settings[property] = value
	for avatar in get_avatars():
		if avatar.voice != null:
			avatar.voice.set(property, value)


func _request_spawn() -> void:
	_is_due = true


func _spawn_own() -> void:
	var state := SyncedSession.get_state()
	_is_due = not is_inside_tree() or state == SyncedSession.STATE_RECONNECTING
	# Connecting ends with a signal that leads here again.
	if _is_due or state == SyncedSession.STATE_CONNECTING:
		return
	_unwanted = _unwanted.filter(func(it: Variant) -> bool: return _is_alive(it) and it != _own and it.synced.is_owner())
	for avatar: Body in _unwanted:
		if avatar.synced.is_in_view():
			avatar.synced.despawn()
	if _is_alive(_own):
		return
	# The viewer of a recording is no player.
	if SyncedSession.replay.is_active():
		return
	var has_rig := _place_rig()
	# After a restart of the game, or if it was carried to this room, the avatar already exists.
	if not has_own_instance():
		var properties := {global_transform = _rig.get_floor()} if has_rig else {}
		if model_index != 0:
			properties.model_index = model_index
		_own = spawn(body_scene, properties) as Body


func _get_followed() -> Node:
	return follow if is_instance_valid(follow) and (follow is XROrigin3D or follow is Camera3D) else self


## Returns false if there is no camera.
func _place_rig() -> bool:
	var has_rig := _rig.find(_get_followed())
	if has_rig and circle_radius > 0.0:
		_rig.place_on_circle(circle_radius, SyncedSession.get_player_id())
	return has_rig


func _on_session_joined(_player_id: int) -> void:
	# The avatar of a returning player can arrive some frames before this signal.
	if _is_alive(_own) and is_inside_tree():
		_place_rig()
	_spawn_own()


# The hands read their settings when they enter the tree, just after their avatar.
func _arm(avatar: Node) -> void:
	for hand: Node in [avatar.get_node_or_null("LeftHand/SyncedNode"), avatar.get_node_or_null("RightHand/SyncedNode")]:
		if can_punch and hand is SyncedNode:
			hand.confirm_contacts = true


func _on_spawned(node: Node) -> void:
	var avatar := node as Body
	if avatar == null:
		push_error("SyncedAvatar at %s: Body Scene must inherit from %s." % [get_path(), _DEFAULT_SCENE])
		return
	avatar.hide()
	avatar._player_changed.connect(_on_player_changed.bind(avatar))
	avatar.tree_exiting.connect(_on_avatar_exiting.bind(avatar))


func _on_player_changed(avatar: Body) -> void:
	_forget(avatar)
	# A modified game can spawn several avatars, or give one to another player.
	if avatar.player_id == 0 or _is_alive(get_avatar(avatar.player_id)):
		if avatar.synced.is_owner() and avatar not in _unwanted:
			_unwanted.append(avatar)
			_request_spawn()
		return
	_space.forget(avatar.player_id)
	_avatars[avatar.player_id] = avatar
	if avatar.is_local():
		_own = avatar
		_own.model_index = model_index
		_own.can_be_held = can_be_held
		if _rig.eye_height > 0.0:
			_own._calibration.x = _rig.eye_height
	avatar._dress(models, show_hands)
	avatar._set_hit_layer(hit_layer, can_punch)
	if voice_enabled:
		avatar._add_voice(_voice_settings)
	_show_in_level(avatar)
	avatar_added.emit(avatar)


func _on_player_away_changed(player_id: int, away: bool) -> void:
	var avatar := get_avatar(player_id)
	if avatar != null:
		avatar._show_away(away)


func _update_presence(player_id: int) -> void:
	for avatar in get_avatars():
		if not avatar.is_local() and player_id in [avatar.player_id, SyncedSession.get_player_id()]:
			_show_in_level(avatar)


# This node may be outside the levels. Disabling an avatar also takes its colliders out of physics.
func _show_in_level(avatar: Body) -> void:
	var is_here := SyncedSession.is_game_server() or SyncedSession.is_in_same_level(avatar.player_id)
	is_here = is_here and not SyncedSession.moderation.is_player_blocked(avatar.player_id)
	avatar.visible = is_here
	if not is_here and not avatar.has_meta(&"_process_mode"):
		avatar.set_meta(&"_process_mode", avatar.process_mode)
		avatar.process_mode = PROCESS_MODE_DISABLED
	elif is_here and avatar.has_meta(&"_process_mode"):
		avatar.process_mode = avatar.get_meta(&"_process_mode")
		avatar.remove_meta(&"_process_mode")


func _on_avatar_exiting(avatar: Body) -> void:
	# An avatar also exits the tree when it is reparented, for example to a vehicle.
	if avatar.is_queued_for_deletion():
		_forget(avatar)


func _forget(avatar: Body) -> void:
	var player_id: Variant = _avatars.find_key(avatar)
	if player_id == null:
		return
	_avatars.erase(player_id)
	_space.forget(player_id)
	if avatar == _own:
		_own = null
		_request_spawn()
	else:
		_show_successor.bind(player_id).call_deferred()


# A player's new avatar can arrive before the old one is despawned, and is hidden until then.
func _show_successor(player_id: int) -> void:
	for child in get_children():
		var avatar := child as Body
		if _is_alive(avatar) and avatar.player_id == player_id and not _is_alive(get_avatar(player_id)):
			_on_player_changed(avatar)


static func _is_alive(avatar: Variant) -> bool:
	return is_instance_valid(avatar) and not avatar.is_queued_for_deletion()
