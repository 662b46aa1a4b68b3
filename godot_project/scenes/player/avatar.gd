extends SyncedAvatar.Body
## The addon's avatar with a torso. Each game derives the torso from the head, so it is not synced.

const NECK := Vector3(0.0, -0.1, 0.08)
const TURN_PER_SEC := 6.0

@onready var _torso: Node3D = $Torso
@onready var _shirt: StandardMaterial3D = ($Torso/Shirt as MeshInstance3D).material_override


func _process(delta: float) -> void:
	_torso.visible = not is_local()
	_torso.position = head.transform * NECK
	_torso.rotation.y = lerp_angle(_torso.rotation.y, head.rotation.y, minf(delta * TURN_PER_SEC, 1.0))
	_shirt.albedo_color = color.darkened(0.45)
