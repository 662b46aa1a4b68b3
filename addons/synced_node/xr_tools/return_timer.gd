extends Node
## Runs the timer of an XRToolsReturnToSnapZone when another player lets go of the pickable. XR Tools
## starts it only for that player, who may have left.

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


func _process(_delta: float) -> void:
	if not is_instance_valid(_synced) or _pickable.call(&"is_picked_up"):
		return
	if _synced.get_owner_id() != 0 and not _synced.is_owner():
		_timer.call(&"_on_picked_up", _pickable)
	elif _timer.get(&"_held"):
		_timer.call(&"_on_dropped", _pickable)
		var rank := SyncedSession.get_players().keys().find(SyncedSession.get_player_id())
		_timer.set(&"_return_counter", -TURN * (2 + rank % TURNS_MAX))
