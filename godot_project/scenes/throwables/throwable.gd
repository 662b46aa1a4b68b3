class_name Throwable
extends RigidBody3D
## A body that one player at a time can hold. Once released, it moves the same way for all players.

const ALL := &"throwables"

## The player who held it last.
var last_holder := 0

@onready var synced: SyncedNode = $SyncedNode
@onready var grab: SyncedGrab = $SyncedGrab
## Only a spawned scene can change rooms. The objects of the main scene have an owner node.
@onready var is_spawned := owner == null


func _ready() -> void:
	add_to_group(ALL)
	synced.ownership_changed.connect(_on_ownership_changed)
	grab.grabbed.connect(func(hand: SyncedNode) -> void: (hand.get_root() as Hand).on_grabbed(self))


func _on_ownership_changed(_from_player: int, to_player: int) -> void:
	if to_player != 0:
		last_holder = to_player
