class_name Follower
extends Node
## Moves an object with a hand in each physics tick, as a game's own script would.

var _object: Node3D
var _hand: Node3D
var _grip: Transform3D


static func begin(player: Node, object: Node3D, hand: Node3D, grip: Transform3D) -> void:
	var follower := Follower.new()
	follower.name = "Follower"
	follower._object = object
	follower._hand = hand
	follower._grip = grip
	player.add_child(follower)


func _physics_process(_delta: float) -> void:
	_object.global_transform = _hand.global_transform * _grip
