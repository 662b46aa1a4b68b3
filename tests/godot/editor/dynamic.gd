extends Node3D


func _get(property: StringName) -> Variant:
	return 1 if property == &"made_up" else null
