extends Node3D

var score := 0
