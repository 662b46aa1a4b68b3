class_name Warehouse
extends RefCounted
## Fills the world with nodes that rest, and measures the work that they cause.

## The reads of a [Crate]'s [member Crate.count] in this process.
static var reads := 0


class Crate:
	extends Node3D

	var count := 0:
		get:
			Warehouse.reads += 1
			return count
		set(value):
			if value != (counts.back() if counts else 0):
				counts.append(value)
			count = value
			if has_node("SyncedNode") and not $SyncedNode.poll_changes:
				$SyncedNode.mark_changed()
	## Each value that [member count] has had since its first.
	var counts := []
	var items := []
	var partner: Node
	var heat := 0.0
	## For each call of [method inspect], the count of the crate that it has named.
	var seen := []

	@rpc("any_peer", "call_local")
	func inspect(other: Crate) -> void:
		seen.append(other.count)


## Adds crates, posts with a live transform, and balls on a floor. Their names end in their numbers.
static func fill(world: Node, numbers: Array, kinds := ["Crate", "Post", "Ball"], settings := {}) -> void:
	if not world.has_node("Floor"):
		var floor_body := StaticBody3D.new()
		floor_body.name = "Floor"
		_add_shape(floor_body, WorldBoundaryShape3D.new())
		world.add_child(floor_body)
	for kind: String in kinds:
		for number: int in numbers:
			var synced := SyncedNode.new()
			synced.name = "SyncedNode"
			synced.live_properties = ["heat" if kind == "Crate" else "transform"]
			synced.confirmed_properties = ["count", "items", "partner"] if kind == "Crate" else []
			for setting: String in settings:
				synced.set(setting, settings[setting])
			var root := _make(kind)
			root.name = "%s%d" % [kind, number]
			root.position = Vector3(number % 20, 0.1, 3 * floori(number / 20.0))
			root.add_child(synced)
			world.add_child(root)


## Returns the addon's visits of nodes, and the reads of counts, in some frames after [param action].
static func work(world: Node, frames: int, action := func() -> void: pass) -> Array:
	await world.get_tree().process_frame
	var visits: int = SyncedSession.debug.get_stats().frame.visits
	reads = 0
	action.call()
	for frame in frames:
		await world.get_tree().process_frame
	return [SyncedSession.debug.get_stats().frame.visits - visits, reads]


## Whether a node has its listener, which it gets when it is first no longer read.
static func rests(node: Node) -> bool:
	return node.get_child_count(true) > node.get_child_count()


static func _make(kind: String) -> Node3D:
	if kind != "Ball":
		return Crate.new() if kind == "Crate" else Node3D.new()
	var ball := RigidBody3D.new()
	var sphere := SphereShape3D.new()
	sphere.radius = 0.1
	ball.angular_damp = 4.0
	_add_shape(ball, sphere)
	return ball


static func _add_shape(body: Node, shape: Shape3D) -> void:
	var collision := CollisionShape3D.new()
	collision.shape = shape
	body.add_child(collision)
