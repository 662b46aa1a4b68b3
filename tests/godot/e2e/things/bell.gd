extends Thing
## A bell that refers to its sibling lamp in every way that a scene supports.

signal rang

@export var lamp: Node3D

var lamp_changes := 0

@onready var lamp_by_name: Node3D = %Lamp


func _on_lamp_visibility_changed() -> void:
	lamp_changes += 1
