extends "res://chase.gd"
## The same with long frames, in which a claim can become too old for the referee.


func _init() -> void:
	reaches = 20
	share_min = 0.9
