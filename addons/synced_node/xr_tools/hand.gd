extends Node3D
## Replicates a player's hand as that player sees it. Other players render it with the same scene.

## The hand_offset_mode in which XR Tools does not move the mesh.
const OFFSET_DISABLED := 4

@export var tracker := &""

## The path of the hand's scene, or an empty string if the hand is not a separate scene. It comes
## from another player, so it is only compared with the paths of this game's hands.
var scene := ""

## The transform of the scene's mesh, relative to the hand.
var offset := Transform3D.IDENTITY:
	set(value):
		offset = value
		_place_mesh()

static var _has_warned := false

var _hand: Node3D
## The value of [member scene] for which a hand was last chosen.
var _drawn := ""

@onready var _synced: SyncedNode = $SyncedNode


func _process(_delta: float) -> void:
	# A modified game can spawn its hands below any node.
	var tools := get_parent().get_parent() as SyncedXRTools
	if tools == null:
		return
	if _synced.is_owner():
		_look_at_own_hand(tools)
		return
	if scene != _drawn:
		_draw_hand(tools)
	if _hand != null:
		var controls := _synced.get_controls()
		_hand.call(&"force_grip_trigger", controls.get("grip", 0.0), controls.get("trigger", 0.0))


func _look_at_own_hand(tools: SyncedXRTools) -> void:
	var hand := _get_own_hand(tools)
	if hand == null or not _synced.is_ownership_accepted():
		return
	scene = hand.scene_file_path
	var mesh := hand.get_child(0) as Node3D
	if mesh != null and not mesh.transform.is_equal_approx(offset):
		offset = mesh.transform


## Returns this player's hand on the same side, or null if it is not a scene that can be drawn.
func _get_own_hand(tools: SyncedXRTools) -> Node3D:
	var hand := tools._get_seen_node(tracker)
	if hand == null or hand.scene_file_path.is_empty() or not hand.has_method(&"force_grip_trigger"):
		return null
	return hand


## Returns the listed path that [member scene] names, or else the path of this player's own hand.
## Returns an empty string if there is neither.
func _choose_local_path(tools: SyncedXRTools) -> String:
	for listed in tools.hand_scenes:
		if ResourceUID.ensure_path(listed) == scene:
			return listed
	var own := _get_own_hand(tools)
	var own_path := own.scene_file_path if own != null else ""
	if own_path != scene and not _has_warned:
		_has_warned = true
		push_warning("SyncedXRTools at %s: another player's hand is an unlisted scene, and is not loaded. Add every hand of your game to Hand Scenes." % tools.get_path())
	return own_path


## Shows a remote hand. The local player's hand is already in the scene.
func _draw_hand(tools: SyncedXRTools) -> void:
	var local_path := _choose_local_path(tools)
	# This player's own hands may enter the tree later.
	if local_path.is_empty():
		return
	_drawn = scene
	if _hand != null:
		_hand.queue_free()
	_hand = _instantiate_hand(local_path)
	if _hand == null:
		return
	_hand.set(&"hand_offset_mode", OFFSET_DISABLED)
	add_child(_hand)
	# A remote hand has no controller to follow in each physics step.
	_hand.set_physics_process(false)
	_hand.top_level = false
	_hand.transform = Transform3D.IDENTITY
	_place_mesh()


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


func _place_mesh() -> void:
	if _hand != null:
		(_hand.get_child(0) as Node3D).transform = offset
