class_name Ball
extends Throwable
## A ball in the color of the player who spawned it.

var color := Color.WHITE


func _ready() -> void:
	super()
	(($Mesh as MeshInstance3D).material_override as StandardMaterial3D).albedo_color = color
