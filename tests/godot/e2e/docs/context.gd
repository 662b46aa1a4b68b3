extends Node
## Declares the names that the documentation's code blocks assume.

const SKIN_HEIGHT := 0.9

var synced_node: SyncedNode
var me: SyncedNode
var coin: SyncedNode
var hand: SyncedNode
var stick: SyncedNode
var purse: SyncedNode
var sword: SyncedNode
var coins: int
var score: int
var drum: AABB
var now: int
var level: Node


func hit(_time_usec: int, _speed: float) -> void:
	pass


func sign_in() -> void:
	pass


func start_level(_path: String) -> void:
	pass
