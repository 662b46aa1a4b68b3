class_name Fan
extends Node3D
## The cards of one seat, in the left hand of its player. Each game places them itself, because it
## knows the seat's owner and that player's hand.

## The fan's pose relative to the hand's grip pose.
const IN_HAND := Transform3D(Basis(Vector3.LEFT, PI / 2.0), Vector3(0.0, 0.0, -0.11))
## Where [method raise] holds the fan relative to the eyes, with -Z toward the table.
const RAISED := Transform3D(Basis(Vector3.LEFT, 0.55), Vector3(-0.2, -0.3, -0.34))
const RAISE_SEC := 0.3
const TURN_RADIANS_MAX := PI / 3.0

var _fist: LeftFist
var _raised := 0.0

@onready var _on_table := transform


func _exit_tree() -> void:
	_open_hand()


func has_cards() -> bool:
	return get_child_count() > 0


## Places the fan in the hand of [param avatar], or on the table if that is null.
func follow(avatar: SyncedAvatar.Body) -> void:
	if avatar == null:
		transform = _on_table
		_raised = 0.0
	else:
		global_transform = avatar.left_hand.global_transform * IN_HAND
	if avatar == null or not has_cards():
		_open_hand()
	elif not is_instance_valid(_fist) or _fist.get_parent() != avatar.humanoid.skeleton:
		_open_hand()
		_fist = LeftFist.new()
		avatar.humanoid.skeleton.add_child(_fist)


## Lifts the hand of a player without a controller. It does not turn with the head, so that the
## crosshair can reach each card.
func raise(avatar: SyncedAvatar.Body, delta: float) -> void:
	_raised = move_toward(_raised, float(has_cards()), delta / RAISE_SEC)
	if _raised == 0.0:
		return
	var eyes := avatar.head.global_position
	var away := eyes - get_parent_node_3d().global_position
	var facing := Basis(Vector3.UP, atan2(away.x, away.z))
	# A player who turns away from the table takes the cards along.
	var turn := facing.z.signed_angle_to(avatar.global_basis.z, Vector3.UP)
	facing = facing.rotated(Vector3.UP, turn - clampf(turn, -TURN_RADIANS_MAX, TURN_RADIANS_MAX))
	var pose := Transform3D(facing, eyes) * RAISED * IN_HAND.inverse()
	avatar.left_hand.global_transform = avatar.left_hand.global_transform.interpolate_with(pose, _raised)


func _open_hand() -> void:
	if is_instance_valid(_fist):
		_fist.queue_free()
	_fist = null
