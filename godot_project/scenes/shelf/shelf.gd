class_name Shelf
extends Node3D
## A shelf with slots. A cup released near a free slot is reparented to the shelf on every machine.

const GROUP := &"shelves"
const REACH_METERS := 0.3

@onready var places: Node3D = $Places


func _ready() -> void:
	add_to_group(GROUP)


func has_room_for(cup: Cup) -> bool:
	return _nearest_free_place(cup) != null


func take(cup: Cup) -> void:
	var place := _nearest_free_place(cup)
	cup.synced.request_ownership()
	cup.linear_velocity = Vector3.ZERO
	cup.angular_velocity = Vector3.ZERO
	cup.global_transform = place.global_transform
	cup.synced.reparent_synced(place)
	cup.synced.release_ownership()


## Reparents a cup that was taken from a shelf back to the loose cups.
static func take_off(cup: Cup) -> void:
	if cup.get_parent() is ShelfPlace:
		cup.synced.reparent_synced(cup.get_tree().get_first_node_in_group(&"loose_cups"))


func free_places() -> Array[ShelfPlace]:
	var free: Array[ShelfPlace] = []
	for place: ShelfPlace in places.get_children():
		if place.is_free():
			free.append(place)
	return free


func _nearest_free_place(cup: Cup) -> ShelfPlace:
	var nearest: ShelfPlace
	var nearest_meters := REACH_METERS
	for place in free_places():
		var meters := place.global_position.distance_to(cup.global_position)
		if meters < nearest_meters:
			nearest = place
			nearest_meters = meters
	return nearest
