extends Node3D
## Replicates a player's hand as that player sees it. Other players render it with the same scene.

## The hand_offset_mode in which XR Tools does not move the mesh.
const OFFSET_DISABLED := 4

@export var tracker := &""

## The path of the hand's scene, or an empty string if the hand is not a separate scene.
var scene := "":
	set(value):
		if value != scene:
			scene = value
			_draw_hand()

## The transform of the scene's mesh, relative to the hand.
var offset := Transform3D.IDENTITY:
	set(value):
		offset = value
		_place_mesh()

var _hand: Node3D

@onready var _synced: SyncedNode = $SyncedNode


func _process(_delta: float) -> void:
	if _synced.is_owner():
		_look_at_own_hand()
	elif _hand != null:
		var controls := _synced.get_controls()
		_hand.call(&"force_grip_trigger", controls.get("grip", 0.0), controls.get("trigger", 0.0))


func _look_at_own_hand() -> void:
	var tools := get_parent().get_parent() as SyncedXRTools
	var hand := tools._get_seen_node(tracker)
	if hand == null or hand.scene_file_path.is_empty() or not hand.has_method(&"force_grip_trigger"):
		return
	scene = hand.scene_file_path
	var mesh := hand.get_child(0) as Node3D
	if mesh != null and not mesh.transform.is_equal_approx(offset):
		offset = mesh.transform


## Shows a remote hand. The local player's hand is already in the scene.
func _draw_hand() -> void:
	if is_inside_tree() and _synced.is_owner():
		return
	if _hand != null:
		_hand.queue_free()
	_hand = _instantiate_hand()
	if _hand == null:
		return
	_hand.set(&"hand_offset_mode", OFFSET_DISABLED)
	add_child(_hand)
	# A remote hand has no controller to follow in each physics step.
	_hand.set_physics_process(false)
	_hand.top_level = false
	_hand.transform = Transform3D.IDENTITY
	_place_mesh()


## Returns null if the scene is not a hand. The path comes from another player, and may be invalid.
func _instantiate_hand() -> Node3D:
	var packed := load(scene) as PackedScene if scene.begins_with("res://") else null
	var hand := packed.instantiate() if packed != null else null
	if hand is Node3D and hand.has_method(&"force_grip_trigger"):
		return hand
	if hand != null:
		hand.free()
	push_error("\"%s\" is not an XR Tools hand. Check that all players have the same version of the game." % scene)
	return null


func _place_mesh() -> void:
	if _hand != null:
		(_hand.get_child(0) as Node3D).transform = offset
