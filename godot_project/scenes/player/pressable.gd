class_name Pressable
extends Area3D
## Something to point at and press, with the crosshair or with a controller's ray.

## [param hand] is the avatar's hand that has pressed.
signal pressed(hand: Node3D)

const LAYER := 4

## What pressing does. It is shown beside the crosshair.
@export var hint := ""

var _pointed_in_frame := -INF


func _init() -> void:
	collision_layer = LAYER
	collision_mask = 0
	monitoring = false


## Call this in every frame in which a player points at the node.
func point_at() -> void:
	_pointed_in_frame = Engine.get_process_frames()


func is_pointed_at() -> bool:
	return Engine.get_process_frames() - _pointed_in_frame <= 1
