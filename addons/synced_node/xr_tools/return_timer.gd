extends Node
## Delays the timer of an XRToolsReturnToSnapZone when another player lets go of the pickable. It
## runs in every game, because that player may have left.

## How much later each further player returns the pickable, in seconds, so that they do not compete.
const TURN := 0.5
const TURNS_MAX := 8

var _synced: SyncedNode

@onready var _timer := get_parent()
@onready var _pickable := _timer.get_parent()


func _init() -> void:
	name = "SyncedReturnTimer"


func _ready() -> void:
	for child in _pickable.get_children():
		if child is SyncedNode and _synced == null and _pickable.has_method(&"is_picked_up"):
			_synced = child
			_pickable.connect(&"dropped", _on_dropped, CONNECT_DEFERRED)


func _on_dropped(_dropped: Node3D) -> void:
	if is_instance_valid(_synced) and not _synced.is_owner():
		var rank := SyncedSession.get_players().keys().find(SyncedSession.get_player_id())
		_timer.set(&"_return_counter", -TURN * (2 + rank % TURNS_MAX))
