class_name Ball
extends Throwable
## A ball in the color of the player who spawned it.

const GROUP := &"balls"

var player_id := 0

@onready var _mesh: MeshInstance3D = $Mesh


func _ready() -> void:
	super()
	add_to_group(GROUP)
	var material: StandardMaterial3D = _mesh.get_active_material(0).duplicate()
	material.albedo_color = Avatar.tint_of(player_id)
	_mesh.material_override = material
