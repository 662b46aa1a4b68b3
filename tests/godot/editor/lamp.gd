extends "scored.gd"

var fuel: float
var anything
var aim := Vector3.ZERO
var holder: Node3D
var area := Rect2()
