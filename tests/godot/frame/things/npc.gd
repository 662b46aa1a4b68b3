extends MeshInstance3D
## A character that the host leads around a circle. It changes its animation every five seconds.

var action := "walk":
	set(value):
		action = value
		if is_node_ready():
			$AnimationPlayer.play(action)

var _angle := 0.0

@onready var _home := position


func _ready() -> void:
	$AnimationPlayer.play(action)
	set_physics_process(get_node("../..").is_host)


func _physics_process(delta: float) -> void:
	_angle += delta
	transform = Transform3D(Basis(Vector3.UP, -_angle), _home + Vector3(cos(_angle), 0, sin(_angle)))
	if (Engine.get_physics_frames() + 36 * get_index()) % 360 == 0:
		action = "run" if action == "walk" else "walk"
