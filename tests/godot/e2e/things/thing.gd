class_name Thing
extends Node3D
## A node with properties and methods that tests change and call.

var color := Color.WHITE
var label := ""
var value: Variant
## The arguments of its `ring` calls, in order.
var rung: Array = []

@onready var synced: SyncedNode = $SyncedNode


@rpc("any_peer", "call_local", "reliable")
func ring(argument: Variant = null) -> void:
	rung.append(argument)


@rpc("any_peer", "call_local", "reliable")
func ring_with(first: Variant, second: Variant, third: Variant) -> void:
	rung.append([first, second, third])


@rpc("any_peer", "call_local", "unreliable")
func tap(argument: Variant) -> void:
	rung.append([argument, SyncedSession.get_remote_sender_id()])
