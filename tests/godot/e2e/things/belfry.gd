extends Node3D
## Counts the strokes of its child bell.

var heard := 0


func _on_bell_rang(strokes: int) -> void:
	heard += strokes
