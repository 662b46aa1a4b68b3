extends Timer
## Plays gusts of wind and birdsong around the yard.

@export var night: Night


func _ready() -> void:
	timeout.connect(_on_timeout)


func _on_timeout() -> void:
	var around := Vector3(0.0, 4.0, 12.0).rotated(Vector3.UP, randf() * TAU) + Vector3.BACK * 5.0
	Sounds.play(&"wind", around, 1.0 if night.is_shown else 0.5)
	if not night.is_shown and randf() < 0.4:
		Sounds.play(&"bird", around, 0.5)
