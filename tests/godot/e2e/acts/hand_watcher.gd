class_name HandWatcher
extends Node
## Compares another player's displayed hand with its samples, and with an object in it.

## How far the hand is ahead of its shown time, in milliseconds: in [method _process], after
## [signal SceneTree.process_frame], and in physics ticks.
var frame_leads: Array[float] = []
var awaited_leads: Array[float] = []
var tick_leads: Array[float] = []
## For each tick, 1 if a query finds the hand's collider at the measured position, and otherwise 0.
var tick_hits: Array[float] = []
## For each frame, the distance of the object from its grip, in meters.
var slips: Array[float] = []
## For each tick, the distance between the object and where it was displayed, in meters.
var displacements: Array[float] = []

var _hand: Node3D
var _synced: SyncedNode
var _object: Node3D
var _grip: Transform3D
var _displayed: Vector3


static func begin(player: Node, hand: Node3D) -> void:
	var watcher := HandWatcher.new()
	watcher.name = "HandWatcher"
	watcher._hand = hand
	watcher._synced = hand.get_node(^"SyncedNode")
	var shape := CollisionShape3D.new()
	shape.shape = SphereShape3D.new()
	shape.shape.radius = 0.01
	var area := Area3D.new()
	# The area would wake each body that the hand passes through.
	area.collision_layer = 1 << 31
	area.collision_mask = 0
	area.add_child(shape)
	hand.add_child(area)
	player.add_child(watcher)
	hand.tree_exiting.connect(watcher._stop)


## The median of the last values, which a stall of the machine does not change. NaN at first.
static func usual(values: Array[float]) -> float:
	var last := values.slice(-31)
	last.sort()
	return last[15] if last.size() == 31 else NAN


## The last step of a distance that has fallen to zero.
static func last_step(values: Array[float]) -> float:
	return values.filter(func(value: float) -> bool: return value > 0.002).back()


func watch(object: Node3D, grip: Transform3D) -> void:
	_object = object
	_grip = grip
	_displayed = object.global_position
	slips.clear()
	displacements.clear()


func _ready() -> void:
	get_tree().process_frame.connect(_add_lead.bind(awaited_leads))


func _stop() -> void:
	process_mode = PROCESS_MODE_DISABLED
	Engine.get_main_loop().process_frame.disconnect(_add_lead)


func _process(_delta: float) -> void:
	_add_lead(frame_leads)
	if _object:
		var wanted := _hand.global_transform * _grip
		_displayed = _object.global_position
		slips.append(wanted.origin.distance_to(_displayed) + 0.15 * wanted.basis.x.distance_to(_object.global_basis.x))


func _physics_process(_delta: float) -> void:
	_add_lead(tick_leads)
	var query := PhysicsPointQueryParameters3D.new()
	query.collide_with_areas = true
	query.collide_with_bodies = false
	query.position = _measured().get("transform", Transform3D.IDENTITY).origin
	tick_hits.append(_hand.get_world_3d().direct_space_state.intersect_point(query).size())
	if _object:
		displacements.append(_object.global_position.distance_to(_displayed))


func _add_lead(leads: Array[float]) -> void:
	var measured := _measured()
	var velocity: Vector3 = measured.get("linear_velocity", Vector3.ZERO)
	if velocity.length() > 0.1:
		leads.append(1000.0 * velocity.dot(_hand.position - measured.transform.origin) / velocity.length_squared())


func _measured() -> Dictionary:
	return _synced.sample_at(_synced.get_shown_time_usec())
