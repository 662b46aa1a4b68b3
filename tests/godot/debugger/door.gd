extends Node3D

var is_locked := true
