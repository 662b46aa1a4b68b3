extends RefCounted
## What the benchmark's scripts can use.

var game: Node3D
var meter: Node

var _player: Node


func _init(player: Node) -> void:
	_player = player
	game = player.get_node("Game")
	meter = player.get_node("Meter")


func quit() -> void:
	await game.leave()
	_player.get_tree().quit.call_deferred()
