class_name Purse
extends Node3D
## A node with every kind of method and variable, to test which of them remote calls and spawns can
## access.

## Every forbidden access that has happened in this process.
static var breaches: Array[String] = []

@export var exported := 0
@export var tags: Array[String] = []
var listed := 0
var is_admin := false:
	set(value):
		is_admin = value
		breaches.append("is_admin was set")
var coins := 100:
	set(value):
		coins = value
## For each call: the method, the caller, and what the method saw.
var calls: Array = []

@onready var synced: SyncedNode = $SyncedNode


func spend() -> void:
	breaches.append("spend ran")


func _wipe() -> void:
	breaches.append("_wipe ran")


@rpc("any_peer", "call_local")
func greet(..._arguments: Array) -> void:
	_record("greet")


@rpc("any_peer", "call_local")
func _underscored() -> void:
	_record("_underscored")


@rpc("authority", "call_local")
func fine() -> void:
	_record("fine")


@rpc("any_peer", "call_local")
func pay(amount: int) -> void:
	_record("pay %d" % amount)


@rpc("any_peer", "call_local")
func share(amounts: Array[int], by_name: Dictionary[String, float], with: Array[Purse], modes: Array[ProcessMode]) -> void:
	_record("share %s %s %s %s" % [amounts, by_name, with.map(func(it: Purse) -> String: return it.name), modes])


@rpc
func notify_others() -> void:
	_record("notify_others")


@rpc("any_peer", "call_local")
func greet_twice() -> void:
	synced.call_synced("greet", [], true)
	_record("greet_twice")


## Records which purses exist, and the coins in each.
@rpc("any_peer", "call_local")
func count() -> void:
	var purses := get_parent().get_children().filter(func(node: Node) -> bool:
		return node is Purse and not node.is_queued_for_deletion())
	calls.append(purses.map(func(purse: Purse) -> int: return purse.coins))


func _record(method: String) -> void:
	# Limits the list, because a hostile server can send any number of calls.
	if calls.size() < 100:
		calls.append([method, SyncedSession.get_remote_sender_id()])
