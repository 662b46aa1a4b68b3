class_name Duelist
extends Node
## Plays the game of the guide to game logic, whose main scene is its parent.

const ORBIT_RADIUS := 3.0
## In meters per second.
const ORBIT_SPEED := 2.0

## Whether the head circles the origin. Otherwise, the hand aims at the other player.
var is_target := false
## The hand aims this far above the other player, in meters.
var aim_above := 0.0
## The confirmed hits on the other player.
var hits := 0


func _process(_delta: float) -> void:
	if not is_ready():
		return
	if is_target:
		var angle := SyncedSession._get_ticks_usec() / 1e6 * ORBIT_SPEED / ORBIT_RADIUS
		own("heads").position = Vector3(cos(angle), 0, sin(angle)) * ORBIT_RADIUS
	elif other().position != Vector3.ZERO:
		own("hands").look_at(other().position + Vector3.UP * aim_above)


func is_ready() -> bool:
	return own("heads") != null and own("hands") != null and other() != null


func own(group: StringName) -> Node3D:
	return _find(group, true)


## The other player's head.
func other() -> Node3D:
	return _find("heads", false)


## Fires so many shots, and waits until each is confirmed as a hit.
func hit(times: int) -> void:
	var wanted := hits + times
	_count_hits()
	for shot in times:
		get_parent().fire()
		await get_tree().create_timer(0.7).timeout
	while hits < wanted:
		await get_tree().process_frame


## Fires until so many shots have hit on this screen.
func predict(times: int) -> void:
	_count_hits()
	while times > 0:
		times -= signi(_synced(own("hands")).shoot(own("hands").get_node("Muzzle")).get("other_player_id", 0))
		await get_tree().create_timer(0.7).timeout


## Changes a node for one shot, as a modified game would. Returns whether it hits on this screen.
func forge(node: Node, property: StringName, value: Variant) -> bool:
	var honest: Variant = node.get(property)
	node.set(property, value)
	var contact := _synced(own("hands")).shoot(own("hands").get_node("Muzzle"))
	node.set(property, honest)
	await get_tree().create_timer(0.8).timeout
	return contact.get("other_player_id", 0) != 0


func _count_hits() -> void:
	if hits == 0:
		_synced(own("hands")).contact_confirmed.connect(func(contact: Dictionary) -> void: hits += signi(contact.other_player_id))


func _find(group: StringName, is_own: bool) -> Node3D:
	for node: Node3D in get_tree().get_nodes_in_group(group):
		if _synced(node).is_owner() == is_own:
			return node
	return null


func _synced(node: Node) -> SyncedNode:
	return node.get_node("SyncedNode")
