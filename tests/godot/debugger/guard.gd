extends Node3D
## Has the faults of a single-player game: it watches one player, and counts in every game.

var ammunition := 10

@onready var target := $"../Camera"
@onready var watched: Array[Node3D] = [$"../Light", $"../Camera"]
@onready var lights := {sun = $"../Light"}


func _on_bell() -> void:
	ammunition -= 1
	hide()


func _on_game_over() -> void:
	get_tree().reload_current_scene()
