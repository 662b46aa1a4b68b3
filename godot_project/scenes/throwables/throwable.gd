class_name Throwable
extends RigidBody3D
## A body that players can hold and pass on. Once released, it moves the same way for all players.

const GROUP := &"throwables"
## How close a hand must be to take the body from another player's hand.
const PASS_METERS := 0.8

## The body's pose relative to a hand's grip pose, for [method put_into].
@export var in_hand := Transform3D.IDENTITY

@onready var synced: SyncedNode = $SyncedNode
@onready var grab: SyncedGrab = $SyncedGrab


## Returns what one of this player's hands holds, or null.
static func held_by(hand: Node3D) -> Throwable:
	for thing: Throwable in hand.get_tree().get_nodes_in_group(GROUP):
		if thing.grab.is_held_locally() and thing.grab.get_holder().get_root() == hand:
			return thing
	return null


func _ready() -> void:
	add_to_group(GROUP)
	grab.grabbed.connect(func(_hand: SyncedNode) -> void: Sounds.play(&"grab", global_position))


func can_put_into(hand: Node3D) -> bool:
	return grab.can_grab() and (not grab.is_held() or global_position.distance_to(hand.global_position) < PASS_METERS)


## Moves the body into a hand. If another player has it, both hold it until one lets go.
func put_into(hand: Node3D) -> bool:
	if not can_put_into(hand):
		return false
	global_transform = hand.global_transform * in_hand
	return grab.grab(hand.get_node(^"SyncedNode"))


## Releases the body with [param velocity], in meters per second, instead of the hand's velocity.
func throw(velocity: Vector3) -> void:
	grab.release()
	linear_velocity = velocity
	Sounds.play(&"whoosh", global_position)
