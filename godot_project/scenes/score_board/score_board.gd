class_name ScoreBoard
extends Node3D
## Shows the number of fallen crates. [code]mods/score.c[/code] counts them, and rejects writes from
## players.

var fallen := 0:
	set(value):
		fallen = value
		if is_node_ready():
			_number.text = str(fallen)

@onready var _number: Label3D = $Number


func _ready() -> void:
	_number.text = str(fallen)
