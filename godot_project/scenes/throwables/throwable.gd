class_name Throwable
extends RigidBody3D
## A body that one player at a time can hold. Once released, it moves the same way for all players.

const GROUP := &"throwables"

## The body's pose relative to a hand's grip pose, for [method put_into].
@export var in_hand := Transform3D.IDENTITY

@onready var synced: SyncedNode = $SyncedNode
@onready var grab: SyncedGrab = $SyncedGrab


## Returns what one of this player's hands holds, or null.
static func held_by(hand: Node3D) -> Throwable:
	for thing: Throwable in hand.get_tree().get_nodes_in_group(GROUP):
		if thing.grab.is_held() and thing.grab.get_holder().get_root() == hand:
			return thing
	return null


func _ready() -> void:
	add_to_group(GROUP)
	grab.grabbed.connect(func(_hand: SyncedNode) -> void: Sounds.play(&"grab", global_position))


## Moves the body into a hand. Returns false if another player has it.
func put_into(hand: Node3D) -> bool:
	if not grab.can_grab():
		return false
	global_transform = hand.global_transform * in_hand
	return grab.grab(hand.get_node(^"SyncedNode"))


## Releases the body with [param velocity], in meters per second, instead of the hand's velocity.
func throw(velocity: Vector3) -> void:
	grab.release()
	linear_velocity = velocity
	Sounds.play(&"whoosh", global_position)
