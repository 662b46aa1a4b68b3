extends Node3D
## A head and two hands for MultiplayerSynchronizer, which their player moves in each frame.

const PARTS: PackedStringArray = ["Head", "Left", "Right"]


func _process(_delta: float) -> void:
	if not is_multiplayer_authority():
		return
	for index in PARTS.size():
		var phase := 4.0 * Time.get_ticks_msec() / 1000.0 + index
		var part: Node3D = get_child(index)
		part.transform = Transform3D(Basis(Vector3.UP, sin(phase)), 0.2 * Vector3(sin(phase), 6, cos(phase)))
