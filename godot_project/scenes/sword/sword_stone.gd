class_name SwordStone
extends Pressable
## A stone from which players draw swords. The swords are spawned, so they can change rooms.

const SWORDS_MAX := 12

@onready var hilt: Node3D = $Hilt
@onready var _spawner: SyncedSpawner = $SyncedSpawner


func _ready() -> void:
	pressed.connect(put_into)


func put_into(hand: Node3D) -> void:
	if Throwable.held_by(hand) != null or $Swords.get_child_count() >= SWORDS_MAX:
		return
	var sword: Throwable = _spawner.spawn(_spawner.spawnable_scenes[0], {global_position = hand.global_position})
	if sword != null:
		sword.put_into(hand)
		Sounds.play(&"steel", hilt.global_position)
