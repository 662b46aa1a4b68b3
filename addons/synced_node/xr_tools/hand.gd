extends Node3D
## Replicates a player's hand as that player sees it. Other players render it with the same scene.

const Model := preload("hand_model.gd")
const PersonalSpace := preload("../safety/personal_space.gd")
## The range of [member XRServer.world_scale].
const SIZE_MIN := 0.01
const SIZE_MAX := 1000.0
## The wrist of XR Tools' right hand in its mesh, with the axes of a humanoid's hand bone.
const WRIST := Transform3D(Vector3.UP, Vector3.FORWARD, Vector3.LEFT, Vector3(0.0, 0.0, 0.027))
## Takes the place of a path for a material that a script has created.
const UNSAVED := "unsaved"
## How long the scenes may differ without a warning, in seconds. They do while a level changes.
const UNLISTED_TIME_MAX := 2.0

@export var tracker := &""

## The path of the hand's scene, or an empty string if the hand is not a separate scene. It comes
## from another player, so it is only compared with the paths of this game's hands.
var scene := "":
	set(value):
		scene = value
		_is_scene_due = true
## The transform of the scene's mesh, relative to the hand.
var offset := Transform3D.IDENTITY:
	set(value):
		offset = value
		_place_model()
## The hand's scale, which follows its player's world scale.
var size := 1.0:
	set(value):
		size = value
		_place_model()
## The path of the open hand's animation.
var open_pose := "":
	set(value):
		open_pose = value
		_is_pose_due = true
## The path of the closed hand's animation.
var closed_pose := "":
	set(value):
		closed_pose = value
		_is_pose_due = true
## The path of the material override, or an empty string if there is none.
var material := "":
	set(value):
		material = value
		_is_material_due = true
## The albedo color of the material override.
var color := Color.WHITE:
	set(value):
		color = value
		_is_material_due = true

static var _has_warned := false

var _model: Model
## Where the arm of the player's avatar ends.
var _wrist: Node3D
var _model_path := ""
var _fade := PersonalSpace.Fade.new(self)
## The instance id of this player's own hand in the last frame. Each level can have others.
var _own_id := 0
## Whether the hand's player is in this player's level, and not blocked.
var _is_here := true
## The player whose hand this is, or [code]0[/code] for a gift.
var _player_id := 0
var _unlisted_time := 0.0
var _is_scene_due := false
var _is_pose_due := false
var _is_material_due := false

@onready var _synced: SyncedNode = $SyncedNode


func _process(delta: float) -> void:
	# A modified game can spawn its hands below any node.
	var tools := get_parent().get_parent() as SyncedXRTools
	if tools == null:
		return
	var player_id := _synced.get_accepted_owner_id()
	if player_id != _player_id:
		_set_player(player_id)
	var own := _get_own_hand(tools)
	var own_id := own.get_instance_id() if own != null else 0
	var is_replaced := own_id != _own_id
	_own_id = own_id
	if not _synced.is_ownership_accepted():
		_is_scene_due = _is_scene_due or is_replaced
		var is_here := player_id != 0 and SyncedSession.is_in_same_level(player_id) and not SyncedSession.moderation.is_player_blocked(player_id)
		if is_here != _is_here:
			_is_here = is_here
			visible = is_here
		if is_here:
			_show_remote(tools, own, delta)
			_fade.update(_is_too_close(player_id), delta)
	elif own != null:
		_describe(own)
	elif is_replaced:
		scene = ""


func _is_too_close(player_id: int) -> bool:
	var space: PersonalSpace = PersonalSpace.current
	if space == null or _model == null:
		return false
	return space.hides_hand(player_id, global_position, _model.root.scale.y, _fade.is_out())


func _set_player(id: int) -> void:
	_player_id = id
	if _wrist != null:
		_wrist.free()
		_wrist = null
	if id == 0:
		return
	_wrist = Node3D.new()
	_wrist.add_to_group("_wrist/synced/%d/%s" % [id, tracker])
	add_child(_wrist, false, INTERNAL_MODE_BACK)
	_place_model()


func _describe(hand: Node3D) -> void:
	scene = hand.scene_file_path
	var mesh := hand.get_child(0) as Node3D
	if mesh != null and not mesh.transform.is_equal_approx(offset):
		offset = mesh.transform
	size = snappedf(hand.global_basis.y.length() / global_basis.y.length(), 0.001)
	var overrides: Variant = hand.get(&"_pose_overrides")
	var pose: Resource = overrides[0].settings if overrides else hand.get(&"default_pose")
	if pose != null:
		open_pose = _get_path_of(pose.get(&"open_pose"))
		closed_pose = _get_path_of(pose.get(&"closed_pose"))
	var override := _get_override(hand)
	material = _get_path_of(override)
	color = override.albedo_color if override is BaseMaterial3D else Color.WHITE


func _show_remote(tools: SyncedXRTools, own: Node3D, delta: float) -> void:
	if _model != null:
		_model.root.visible = not scene.is_empty()
	if scene.is_empty():
		return
	if _is_scene_due:
		_is_scene_due = false
		_is_pose_due = true
		_is_material_due = true
		_replace_model(_choose_local_path(tools, own))
	_warn_if_unlisted(tools, delta)
	if _model == null:
		return
	if _is_pose_due:
		_is_pose_due = false
		_model.show_pose(open_pose, closed_pose, own.get(&"default_pose") if own != null else null, tools.hand_resources)
	if _is_material_due:
		_is_material_due = false
		_model.show_material(material, color.clamp(), _get_override(own), tools.hand_resources)
	var controls := _synced.get_controls()
	_model.root.call(&"force_grip_trigger", controls.get("grip", 0.0), controls.get("trigger", 0.0))


## Returns this player's hand on the same side, or null if it is not a scene that can be drawn.
func _get_own_hand(tools: SyncedXRTools) -> Node3D:
	var hand := tools._get_seen_node(tracker)
	if hand == null or hand.scene_file_path.is_empty() or not hand.has_method(&"force_grip_trigger"):
		return null
	return hand


## Returns the listed path that [member scene] names, or else the path of this player's own hand.
## Returns an empty string if there is neither.
func _choose_local_path(tools: SyncedXRTools, own: Node3D) -> String:
	for listed in tools.hand_scenes:
		if ResourceUID.ensure_path(listed) == scene:
			return ResourceUID.ensure_path(listed)
	return own.scene_file_path if own != null else ""


func _warn_if_unlisted(tools: SyncedXRTools, delta: float) -> void:
	if scene == _model_path or _has_warned:
		_unlisted_time = 0.0
		return
	# Players count as being together until both levels are known.
	if SyncedSession.get_player_level(_player_id) != SyncedSession.get_player_level():
		return
	_unlisted_time += delta
	if (_model == null and not tools.hand_scenes.is_empty()) or _unlisted_time > UNLISTED_TIME_MAX:
		_has_warned = true
		push_warning("SyncedXRTools at %s: another player's hand is an unlisted scene, and is not loaded. Add every hand of your game to Hand Scenes." % tools.get_path())


func _replace_model(local_path: String) -> void:
	# This player's own hands may enter the tree later.
	if local_path.is_empty() or local_path == _model_path:
		return
	_model_path = local_path
	if _model != null:
		_model.root.queue_free()
	var hand := _instantiate_hand(local_path)
	_model = Model.new(hand, self) if hand != null else null
	_place_model()


## Returns null if the scene is not a hand.
func _instantiate_hand(local_path: String) -> Node3D:
	var packed := load(local_path) as PackedScene
	var hand := packed.instantiate() if packed != null else null
	if hand is Node3D and hand.has_method(&"force_grip_trigger"):
		return hand
	if hand != null:
		hand.free()
	push_error("\"%s\" is not an XR Tools hand. Remove it from the Hand Scenes of SyncedXRTools." % local_path)
	return null


func _place_model() -> void:
	var shown_size := clampf(size, SIZE_MIN, SIZE_MAX) if is_finite(size) else 1.0
	if _model != null:
		_model.place(offset, shown_size)
	if _wrist != null and offset.is_finite():
		var wrist := WRIST if tracker == &"right_hand" else Transform3D.FLIP_X * WRIST * Transform3D.FLIP_X
		_wrist.transform = (offset * wrist).scaled(Vector3.ONE * shown_size)


static func _get_override(hand: Node3D) -> Material:
	var mesh: Variant = hand.get(&"_hand_mesh") if hand != null else null
	return mesh.material_override if is_instance_valid(mesh) else null


static func _get_path_of(resource: Resource) -> String:
	if resource == null:
		return ""
	return UNSAVED if resource.resource_path.is_empty() else resource.resource_path
