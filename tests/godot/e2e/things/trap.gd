class_name Trap
extends Node3D
## Frees nodes at unusual moments.

## The action that the next spawned trap runs once at each of these moments: `set` and `get` of its
## label, and `ready`.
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
