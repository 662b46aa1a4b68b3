extends RefCounted
## This player's hold on another player's hand. Moves this player along with that hand.

const Body := preload("body.gd")
## A closing grip takes a hand within this many meters.
const REACH := 0.2
## The depth to which attachments nest.
const CHAIN_MAX := 8
const GRIP_CLOSED := 0.6
const GRIP_OPEN := 0.45

var is_active := false

var _own_hand: Node3D
var _other_hand: Node3D
## Whether the hold ends when the grip opens.
var _is_by_grip := false
## From the other hand to the own one.
var _gap: Vector3
## The last known height of the other player's floor.
var _other_floor := 0.0
## The height of this player's floor above the other's, at the start.
var _height := 0.0
## Whether the left and the right grip are closed. One that has never been open takes nothing.
var _is_closed: Array[bool] = [true, true]
## The positions of the left and the right hand in the avatar, as they were last drawn.
var _hands: Array[Vector3] = [Vector3.ZERO, Vector3.ZERO]


func begin(own: Body, own_hand: Node3D, other_hand: Node3D) -> bool:
	if not is_instance_valid(own_hand) or own_hand not in [own.left_hand, own.right_hand]:
		push_error("SyncedAvatar at %s: hold_on() needs the left_hand or the right_hand of this player's avatar." % own.get_parent().get_path())
		return false
	if not _is_holdable(other_hand) or not own.synced._hold_on(other_hand):
		return false
	var is_changing_hands := is_active
	is_active = true
	_own_hand = own_hand
	_other_hand = other_hand
	_is_by_grip = false
	_gap = own_hand.global_position - other_hand.global_position
	_other_floor = _get_floor(other_hand)
	if not is_changing_hands:
		_height = own.global_position.y - _other_floor
	return true


func end(own: Body, root: Node3D) -> void:
	if not is_active:
		return
	is_active = false
	if own == null or not own.is_inside_tree():
		return
	# Nothing else would bring the player down.
	if root != null and _get_mover(root) == root:
		_move(own, root, Vector3.UP * (_other_floor + _height - own.global_position.y))
	# A script may have seated the avatar elsewhere.
	var holder := own.synced.get_holder()
	if holder == null or is_instance_valid(_other_hand) and holder == _other_hand:
		own.synced.detach()


## Runs before the rig, which puts the hands into their resting poses until the trackers move them.
func note_hands(own: Body) -> void:
	if own != null and own._is_whole():
		_hands[0] = own.left_hand.position
		_hands[1] = own.right_hand.position


## Runs in each frame, after the avatar has followed the rig.
func update(own: Body, root: Node3D, avatars: Dictionary[int, Body]) -> void:
	if own == null or root == null or not own._is_whole():
		is_active = false
		return
	_follow_grips(own, root, avatars)
	if not is_active:
		return
	if is_instance_valid(_own_hand) and _is_holdable(_other_hand) and own.synced.get_holder() == _other_hand:
		_other_floor = _get_floor(_other_hand)
		_move(own, root, _other_hand.global_position + _gap - own.to_global(_hands[int(_own_hand == own.right_hand)]))
	else:
		end(own, root)


func _follow_grips(own: Body, root: Node3D, avatars: Dictionary[int, Body]) -> void:
	for side in 2:
		var hand := own.right_hand if side else own.left_hand
		var synced := hand.get_node_or_null(^"SyncedNode") as SyncedNode
		var grip: float = synced.get_controls().get("grip", 0.0) if synced != null else 0.0
		var was_closed := _is_closed[side]
		_is_closed[side] = grip >= (GRIP_OPEN if was_closed else GRIP_CLOSED)
		if is_active and _is_by_grip and hand == _own_hand and not _is_closed[side]:
			end(own, root)
		elif _is_closed[side] and not was_closed and not SyncedGrab._is_holding(synced):
			var nearest := _find_nearest(own.to_global(_hands[side]), avatars)
			if nearest != null and begin(own, hand, nearest):
				_is_by_grip = true
				_gap = own.to_global(_hands[side]) - nearest.global_position


static func _find_nearest(to: Vector3, avatars: Dictionary[int, Body]) -> Node3D:
	var nearest: Node3D
	var reach := REACH * XRServer.world_scale
	for avatar: Variant in avatars.values().filter(is_instance_valid):
		for hand: Variant in [avatar.left_hand, avatar.right_hand]:
			if _is_holdable(hand) and hand.global_position.distance_to(to) <= reach:
				nearest = hand
				reach = hand.global_position.distance_to(to)
	return nearest


static func _is_holdable(hand: Variant) -> bool:
	var avatar := hand.get_parent() as Body if is_instance_valid(hand) else null
	return avatar != null and avatar.can_be_held and avatar.visible and not avatar.is_local() and avatar._is_whole() and hand in [avatar.left_hand, avatar.right_hand]


## Returns the height of the floor below a hand's player, or below whoever carries that player.
static func _get_floor(hand: Node3D) -> float:
	var avatar: Body = hand.get_parent()
	for link in CHAIN_MAX:
		var holder := avatar.synced.get_holder()
		if holder == null or holder.get_parent() is not Body:
			break
		avatar = holder.get_parent()
	return avatar.global_position.y


func _move(own: Body, root: Node3D, by: Vector3) -> void:
	var mover := _get_mover(root)
	mover.global_position += by
	if mover is CharacterBody3D:
		mover.velocity = Vector3.ZERO
	if not mover.is_ancestor_of(own):
		own.global_position += by


static func _get_mover(root: Node3D) -> Node3D:
	var node: Node = root
	while node != null and node is not CharacterBody3D:
		node = node.get_parent()
	return node if node != null else root
