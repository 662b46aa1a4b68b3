class_name Locker
extends Node3D
## A locker that opens when pressed. [code]mods/lockers.c[/code] decides who may open it, so that
## players cannot bypass the rule.

const GROUP := &"lockers"
const OPEN_RADIANS := -1.9
const TURN_SEC := 0.35

var is_open := false:
	set(value):
		is_open = value
		if is_node_ready():
			_turn_door()

@onready var synced: SyncedNode = $SyncedNode
@onready var _door: Node3D = $Door

var _turn: Tween


func _ready() -> void:
	add_to_group(GROUP)
	($Door/Number as Label3D).text = str(owner_id())
	_turn_door()


## Returns the ID of the player that this locker belongs to.
func owner_id() -> int:
	return name.trim_prefix("Locker").to_int()


func press() -> void:
	is_open = not is_open


func _turn_door() -> void:
	if _turn != null:
		_turn.kill()
	_turn = create_tween()
	_turn.tween_property(_door, ^"rotation:y", OPEN_RADIANS if is_open else 0.0, TURN_SEC).set_trans(Tween.TRANS_SINE)
