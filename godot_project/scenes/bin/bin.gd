class_name Bin
extends Node3D
## Despawns objects that fall in. The player who threw an object despawns it.

const GROUP := &"bins"

@onready var _inside: Area3D = $Inside


func _ready() -> void:
	add_to_group(GROUP)
	_inside.body_entered.connect(_on_body_entered)


## A point above the bin, from which a cup falls into it.
func drop_point() -> Vector3:
	return global_position + Vector3.UP * 0.75


func _on_body_entered(body: Node3D) -> void:
	var thrown := body as Throwable
	if thrown != null and thrown.last_holder == SyncedSession.get_player_id() and not thrown.grab.is_held():
		thrown.synced.request_ownership()
		thrown.synced.despawn()
