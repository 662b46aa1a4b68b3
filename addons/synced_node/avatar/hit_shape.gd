extends AnimatableBody3D
## A part of a player's body that swords, balls, areas and rays can hit. It is a child of a tracked
## node, so physics sees the player's measured pose.

enum Part { HEAD, TORSO, LEFT_HAND, RIGHT_HAND }

## The radius of each part, in meters.
const _RADII: Array[float] = [0.13, 0.19, 0.06, 0.06]
## The head's center is behind the eyes, and the torso hangs from the neck.
const _HEAD_CENTER := Vector3(0.0, 0.0, 0.07)
const _NECK_LENGTH := 0.15
const _TORSO_HEIGHT := 0.75
## A hand swings on after a throw, and then slows down in front of the thing.
const _FOLLOW_THROUGH_SEC := 0.4

## [code]Part.HEAD[/code], [code]Part.TORSO[/code], [code]Part.LEFT_HAND[/code] or
## [code]Part.RIGHT_HAND[/code].
var part: Part
## The player whose part this is.
var player_id := 0

var _size := 1.0
var _shape := CollisionShape3D.new()
var _query := PhysicsShapeQueryParameters3D.new()
## The bodies that this hand has held or launched, with the seconds until they can hit it again.
var _ignored: Dictionary[RID, float] = {}


func _init(which := Part.HEAD) -> void:
	part = which
	name = "TorsoShape" if part == Part.TORSO else "HeadShape" if part == Part.HEAD else "HandShape"
	collision_mask = 0
	sync_to_physics = false
	# After the scripts that spawn or release something.
	process_physics_priority = 1000
	add_to_group(&"synced_hit_shapes")
	add_child(_shape)
	_resize(1.0)


func _physics_process(delta: float) -> void:
	if part == Part.TORSO:
		var head := get_parent_node_3d()
		var upright := head.quaternion.inverse()
		transform = Transform3D(Basis(upright), (_HEAD_CENTER + upright * Vector3.DOWN * (_NECK_LENGTH + _TORSO_HEIGHT / 2.0)) * _size)
	elif part != Part.HEAD and player_id == SyncedSession.get_player_id():
		_let_things_leave(delta)


func _resize(size: float) -> void:
	_size = size
	var capsule := CapsuleShape3D.new()
	capsule.radius = _RADII[part] * size
	capsule.height = _TORSO_HEIGHT * size if part == Part.TORSO else 2.0 * capsule.radius
	_shape.shape = capsule
	_query.shape = capsule
	_query.margin = _RADII[part] * size
	if part == Part.HEAD:
		position = _HEAD_CENTER * size


## A thing begins its flight inside the hand, which would knock it away.
func _let_things_leave(delta: float) -> void:
	_query.transform = global_transform
	for hit in get_world_3d().direct_space_state.intersect_shape(_query):
		if hit.rid in _ignored or hit.collider is RigidBody3D and _is_in_hand(hit.collider):
			if hit.rid not in _ignored:
				PhysicsServer3D.body_add_collision_exception(get_rid(), hit.rid)
			_ignored[hit.rid] = _FOLLOW_THROUGH_SEC
	for rid: RID in _ignored.keys():
		_ignored[rid] -= delta
		if _ignored[rid] < 0.0:
			_ignored.erase(rid)
			PhysicsServer3D.body_remove_collision_exception(get_rid(), rid)


func _is_in_hand(body: RigidBody3D) -> bool:
	var is_frozen := PhysicsServer3D.body_get_mode(body.get_rid()) <= PhysicsServer3D.BODY_MODE_KINEMATIC
	return is_frozen or body.global_position.distance_to(global_position) < _RADII[part] * _size
