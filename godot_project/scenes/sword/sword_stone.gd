class_name SwordStone
extends Node3D
## A stone from which players draw swords. The swords are spawned, so they can change rooms.

const GROUP := &"sword_stones"
const SWORD := "res://scenes/sword/sword.tscn"
const SWORDS_MAX := 12
## The sword's pose relative to the hand, with the blade tilted forward.
const IN_HAND := Transform3D(Basis(Vector3.RIGHT, -0.7), Vector3(0.0, 0.0, 0.02))

@onready var hilt: Node3D = $Hilt
@onready var _swords: Node3D = $Swords
@onready var _spawner: SyncedSpawner = $SyncedSpawner


func _ready() -> void:
	add_to_group(GROUP)


func put_into(hand: Hand) -> void:
	if SyncedSession.is_joined() and _swords.get_child_count() < SWORDS_MAX:
		var sword := _spawner.spawn(SWORD, {"global_transform": hand.global_transform * IN_HAND}) as Throwable
		if sword != null:
			hand.grab(sword)
