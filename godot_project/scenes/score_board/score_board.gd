class_name ScoreBoard
extends Node3D
## Shows the number of fallen crates. [code]mods/score.c[/code] counts them, and rejects writes from
## players.

const GROUP := &"score_boards"

var fallen := 0:
	set(value):
		fallen = value
		if is_node_ready():
			_number.text = str(fallen)

@onready var synced: SyncedNode = $SyncedNode
@onready var _number: Label3D = $Number


func _ready() -> void:
	add_to_group(GROUP)
	_number.text = str(fallen)
