extends Node3D
## An empty scene in which the motion tests build their nodes and record what is drawn.

## The values of each probe, one for each frame or physics tick.
var seen: Dictionary[String, Array] = {}

var _frame_probes: Dictionary[String, Callable] = {}
var _tick_probes: Dictionary[String, Callable] = {}


## Adds a node and a SyncedNode with these live properties and other settings.
func add(node_name: String, root: Node, live: Array, settings := {}) -> Node:
	var synced := SyncedNode.new()
	synced.name = "SyncedNode"
	synced.live_properties = PackedStringArray(live)
	for setting: String in settings:
		synced.set(setting, settings[setting])
	root.name = node_name
	root.add_child(synced)
	add_child(root)
	return root


## Gives a 3D body a box as its shape.
func boxed(body: PhysicsBody3D, at: Vector3, size := Vector3.ONE) -> PhysicsBody3D:
	var collision := CollisionShape3D.new()
	collision.shape = BoxShape3D.new()
	collision.shape.size = size
	body.add_child(collision)
	body.position = at
	return body


## A body that keeps its velocity and hits nothing.
func drifting(body: Node) -> Node:
	var is_flat := body is RigidBody2D
	var collision: Node = CollisionShape2D.new() if is_flat else CollisionShape3D.new()
	collision.shape = CircleShape2D.new() if is_flat else SphereShape3D.new()
	body.add_child(collision)
	body.gravity_scale = 0.0
	body.linear_damp_mode = RigidBody3D.DAMP_MODE_REPLACE
	body.collision_layer = 0
	body.collision_mask = 0
	return body


## Takes ownership of these children.
func take(names: Array) -> void:
	for node_name: String in names:
		var synced: SyncedNode = get_node(node_name + "/SyncedNode")
		synced.request_ownership()
		while not synced.is_owner():
			await get_tree().process_frame


## Records the result of a probe after each frame, while all nodes are still at their drawn
## positions.
func watch(key: String, probe: Callable) -> void:
	seen[key] = []
	_frame_probes[key] = probe


## Records the result of a probe in each physics tick.
func watch_ticks(key: String, probe: Callable) -> void:
	seen[key] = []
	_tick_probes[key] = probe


## The position at which a 3D child is drawn.
func drawn(node_name: String) -> Vector3:
	return get_node(node_name).get_global_transform_interpolated().origin


func _process(_delta: float) -> void:
	# The engine delivers the event before the next frame.
	Input.parse_input_event(InputEventAction.new())


func _input(_event: InputEvent) -> void:
	for key in _frame_probes:
		seen[key].append(_frame_probes[key].call())


func _physics_process(_delta: float) -> void:
	for key in _tick_probes:
		seen[key].append(_tick_probes[key].call())
