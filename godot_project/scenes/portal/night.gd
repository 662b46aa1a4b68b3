class_name Night
extends Node
## Turns the summer evening into a winter night. The look is local, and follows the player's room.

var is_shown := false:
	set(value):
		if value != is_shown:
			_swap()
		is_shown = value

@onready var _environment: Environment = ($"../Room/WorldEnvironment" as WorldEnvironment).environment
@onready var _ground: Material = ($"../Yard/Ground" as MeshInstance3D).get_active_material(0)
## Each row has an object, a property, and its value in the look that is not shown.
@onready var _other_look: Array[Array] = [
	[_environment.sky.sky_material, "sky_top_color", Color("03040f")],
	[_environment.sky.sky_material, "sky_horizon_color", Color("1c3566")],
	[_environment.sky.sky_material, "ground_horizon_color", Color("1c3566")],
	[_environment, "ambient_light_color", Color("3a4c80")],
	[_environment, "fog_light_color", Color("1c3566")],
	[$"../Room/Sun", "light_color", Color("7a94d0")],
	[$"../Yard/Afterglow", "light_color", Color("6a84d0")],
	[$"../Yard/FrontGlow", "light_color", Color("8aa0d8")],
	[($"../Yard/Forest" as MultiMeshInstance3D).multimesh.mesh.surface_get_material(0), "albedo_color", Color("a9c4d4")],
	[_ground, "shader_parameter/light_grass", Color("eef3ff")],
	[_ground, "shader_parameter/dark_grass", Color("e6edfc")],
]


func _swap() -> void:
	for row in _other_look:
		var object: Object = row[0]
		var shown: Variant = object.get(row[1])
		object.set(row[1], row[2])
		row[2] = shown
