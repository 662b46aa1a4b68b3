class_name Cup
extends Throwable
## A cup, which stays on a shelf when it is released there.

const GROUP := &"cups"


func _ready() -> void:
	super()
	add_to_group(GROUP)
	grab.grab_confirmed.connect(_on_grab_confirmed)
	grab.released.connect(_on_released)


func _on_grab_confirmed() -> void:
	if grab.is_held():
		Shelf.take_off(self)


func _on_released(_linear_velocity: Vector3, _angular_velocity: Vector3) -> void:
	for shelf: Shelf in get_tree().get_nodes_in_group(Shelf.GROUP):
		if shelf.has_room_for(self):
			shelf.take(self)
			return
