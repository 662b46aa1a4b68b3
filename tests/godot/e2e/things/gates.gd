extends Node3D
## Spawns bodies in one area, and takes them to another.

## The labels of the bodies that each area has detected.
var entered := {Start = [], Finish = []}
## The label of each body's hat in `_ready()`.
var hats := []
var _restless: Array[Node3D] = []


func _ready() -> void:
	$SyncedSpawner.spawn_function = _create
	for area: Area3D in [$Start, $Finish]:
		area.body_entered.connect(func(body: Node) -> void: entered[area.name].append(body.label))


func _physics_process(_delta: float) -> void:
	for body in _restless:
		body.position.x = 30.0 + sin(Engine.get_physics_frames() * 0.1)


func send(kind: String, rests: bool, radius: float, tracker := "") -> void:
	var body: Node3D = $SyncedSpawner.spawn_custom([kind, radius, get_child_count(), tracker])
	body.label = "%s %s %s %s" % [kind, rests, radius, tracker]
	body.get_node("Hat").label = "red"
	await get_tree().create_timer(0.1).timeout
	body.position.x = 30.0
	if not rests:
		_restless.append(body)
		body.tree_exiting.connect(func() -> void: _restless.erase(body))


func _create(data: Array) -> Node:
	var body: Node3D = ClassDB.instantiate(data[0])
	body.set_script(Thing)
	body.set("gravity_scale", 0.0)
	body.set("sync_to_physics", not data[3])
	# The areas of Godot Physics do not detect a body that is frozen as a static one.
	body.set("freeze_mode", RigidBody3D.FREEZE_MODE_KINEMATIC)
	body.position.z = 2.0 * data[2]
	var shape := CollisionShape3D.new()
	shape.shape = BoxShape3D.new()
	var synced := SyncedNode.new()
	synced.confirmed_properties = ["label"]
	synced.live_properties = [] if data[3] else ["position"]
	synced.tracker = data[3]
	synced.visibility_radius = data[1]
	var hat := preload("thing.tscn").instantiate()
	hat.name = "Hat"
	for child: Node in [shape, synced, hat]:
		body.add_child(child, true)
	body.ready.connect(func() -> void: hats.append(hat.label))
	return body
