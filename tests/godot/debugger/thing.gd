extends Node3D

var score := 0
var noise := PackedByteArray()


@rpc("any_peer", "call_local")
func ring(_text: String) -> void:
	pass
