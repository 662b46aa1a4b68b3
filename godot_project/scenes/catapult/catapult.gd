class_name Catapult
extends Node3D
## Draws a catapult. How it moves is all in [code]mods/catapult.c[/code].

const GROUP := &"catapults"
const THROWN_RADIANS := -0.35
const RESTING_RADIANS := 0.5
const WOUND_RADIANS := 1.75
## How fast what is drawn follows what the mod says ten times a second.
const FOLLOW_PER_SEC := 14.0

## From 0 to 1. At 1 it throws.
var winding := 0.0
## The session's time at which it threw.
var released_at := 0
## Where the stone is, from the spoon.
var stone := Vector3.ZERO

@onready var synced: SyncedNode = $SyncedNode
@onready var _arm: Node3D = $Arm
@onready var _stone: Node3D = $Stone
@onready var _spoon: Node3D = $Arm/Spoon


func _ready() -> void:
	add_to_group(GROUP)


func press() -> void:
	synced.call_synced(&"pulled")


## Called on every machine, and told to the mod.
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
