class_name SwordStone
extends Pressable
## A stone from which players draw swords. The swords are spawned, so they can change rooms.

const SWORDS_MAX := 12

@onready var hilt: Node3D = $Hilt
@onready var _spawner: SyncedSpawner = $SyncedSpawner


func _ready() -> void:
	pressed.connect(put_into)


func put_into(hand: Node3D) -> void:
	if Throwable.held_by(hand) != null:
		return
	if $Swords.get_child_count() >= SWORDS_MAX:
		_despawn_oldest_free_sword()
	var sword: Throwable = _spawner.spawn(_spawner.spawnable_scenes[0], {global_position = hand.global_position})
	if sword != null:
		sword.put_into(hand)
		Sounds.play(&"steel", hilt.global_position)


func _despawn_oldest_free_sword() -> void:
	for sword: Throwable in $Swords.get_children():
		if sword.synced.get_owner_id() == 0:
			sword.synced.request_ownership()
			sword.synced.despawn()
			return
