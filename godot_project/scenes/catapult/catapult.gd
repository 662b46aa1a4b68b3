class_name Catapult
extends Node3D
## Displays a catapult. Its movement is computed by [code]mods/catapult.c[/code].

const GROUP := &"catapults"
const THROWN_RADIANS := -0.35
const RESTING_RADIANS := 0.5
const WOUND_RADIANS := 1.75
## How fast the displayed pose follows the mod's values, which update ten times per second.
const FOLLOW_PER_SEC := 14.0

## From 0 to 1. The catapult fires at 1.
var winding := 0.0
## The session time at which the catapult fired.
var released_at := 0
## The stone's position relative to the spoon.
var stone := Vector3.ZERO

@onready var synced: SyncedNode = $SyncedNode
@onready var _arm: Node3D = $Arm
@onready var _stone: Node3D = $Stone
@onready var _spoon: Node3D = $Arm/Spoon


func _ready() -> void:
	add_to_group(GROUP)


func press() -> void:
	synced.call_synced(&"pulled")


## Called on every machine. The mod reacts to this call.
@rpc("any_peer", "call_local", "reliable")
func pulled() -> void:
	pass


func _process(delta: float) -> void:
	var weight := 1.0 - exp(-FOLLOW_PER_SEC * delta)
	var goal := THROWN_RADIANS if winding >= 1.0 else lerpf(RESTING_RADIANS, WOUND_RADIANS, winding)
	_arm.rotation.x = lerpf(_arm.rotation.x, goal, weight)
	if stone == Vector3.ZERO:
		_stone.global_position = _spoon.global_position
	else:
		_stone.position = _stone.position.lerp(Vector3.UP + stone, weight)
