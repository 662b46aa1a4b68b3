extends RigidBody3D
## A ball that the host throws up again whenever it lands.

@onready var _home := position


func _ready() -> void:
	set_physics_process(get_node("../..").is_host)


func _physics_process(_delta: float) -> void:
	if position.y < 0.15 and linear_velocity.y < 0.5:
		var back := (_home - position).slide(Vector3.UP)
		linear_velocity = back + Vector3(0.2, 4.0 + 0.1 * get_index(), 0.1)
