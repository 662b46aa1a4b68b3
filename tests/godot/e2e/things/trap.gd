class_name Trap
extends Node3D
## Frees nodes at unusual moments.

## Actions for the next spawned trap, by trigger: `set` or `get` of its label, or `ready`. Each
## action runs once.
static var prepared: Dictionary[StringName, Callable] = {}

## The actions that this trap runs on the next reads of its label, one per read.
var at_reads: Array[Callable] = []

var label := "":
	set(text):
		label = text
		_spring(&"set")
	get:
		_spring(&"get")
		if not at_reads.is_empty():
			at_reads.pop_front().call()
		return label

var synced: SyncedNode:
	get: return $SyncedNode


func _ready() -> void:
	_spring(&"ready")


func _spring(moment: StringName) -> void:
	var is_spawned := "_" in name
	if is_spawned and prepared.has(moment):
		var action := prepared[moment]
		prepared.erase(moment)
		action.call(self)
