extends RefCounted
## The functions that a test's scripts can use.

var player: Node
## The signals emitted so far.
var journal: Journal
## The open scene.
var world: Node

var me: int:
	get: return SyncedSession.get_player_id()
## The peer that carries the session, if a test has stored one.
var carrier: MultiplayerPeer:
	get: return player.get_meta(&"carrier")
	set(peer): player.set_meta(&"carrier", peer)


func _init(the_player: Node) -> void:
	player = the_player
	journal = player.get_node("Journal")
	world = player.get_node_or_null("World")


## Adds a scene of the folder `things` to the tree, at the same path for every player.
func open(scene: String) -> void:
	world = (load("res://things/%s.tscn" % scene) as PackedScene).instantiate()
	world.name = "World"
	player.add_child(world)


func thing(path: NodePath) -> Thing:
	return world.get_node(path)


func has_thing(path: NodePath) -> bool:
	return world.has_node(path)


func synced(path: NodePath) -> SyncedNode:
	return world.get_node(path).get_node("SyncedNode")


func grab(path: NodePath) -> SyncedGrab:
	return world.get_node(path).get_node("SyncedGrab")


## Whether the body is frozen because a hand holds it.
func is_frozen(path: NodePath) -> bool:
	var body: RigidBody3D = world.get_node(path)
	return PhysicsServer3D.body_get_mode(body.get_rid()) == PhysicsServer3D.BODY_MODE_STATIC


func look_from(x: float, y := 0.0) -> void:
	world.get_node("Camera").position = Vector3(x, y, 0)


## Whether a node is in the view, and shown.
func sees(path: NodePath) -> bool:
	return synced(path).is_in_view() and thing(path).is_visible_in_tree()


## Whether a node is outside the view, and hidden.
func misses(path: NodePath) -> bool:
	return not synced(path).is_in_view() and not thing(path).visible


## Lifts a thing as a hand does, a little in each frame.
func lift(path: NodePath, height: float) -> void:
	while thing(path).position.y < height:
		thing(path).position.y += 0.05
		await player.get_tree().process_frame


func synced_nodes() -> Array[SyncedNode]:
	var found: Array[SyncedNode] = []
	found.assign(player.find_children("*", "SyncedNode", true, false))
	return found


func spawner() -> SyncedSpawner:
	return world.get_node("SyncedSpawner")


## Returns the digest as a string, because JSON numbers cannot hold 64-bit integers.
func digest() -> String:
	return str(SyncedSession.debug.get_digest())


func is_settled() -> bool:
	return not synced_nodes().any(func(node: SyncedNode) -> bool: return node.is_pending())


func seconds(count: float) -> Signal:
	return player.get_tree().create_timer(count).timeout


func quit() -> void:
	if SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		SyncedSession.leave()
	# A session whose host has just left ends with session_failed instead of session_left.
	while SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		await player.get_tree().process_frame
	player.get_tree().quit.call_deferred()


## Returns the player's helper node with this class name, such as Churn, Mover or Watcher.
func act(act_name: String) -> Node:
	return player.get_node(act_name)


## For each thing's id, the arguments of its `ring` calls.
func what_was_rung() -> Dictionary[String, Array]:
	var rung: Dictionary[String, Array] = {}
	for node in synced_nodes():
		rung[str(node.get_synced_id())] = (node.get_root() as Thing).rung
	return rung


func avatars() -> int:
	return world.get_children().filter(func(node: Node) -> bool: return node.name.begins_with("Avatar")).size()


## Returns the things whose label starts with [param beginning].
func labelled(beginning: String) -> Array:
	var things := synced_nodes().map(func(node: SyncedNode) -> Node: return node.get_root())
	return things.filter(func(thing: Thing) -> bool:
		return thing.label.begins_with(beginning) and not thing.is_queued_for_deletion())


## Returns the thing with exactly this label, or null.
func one(label: String) -> Thing:
	return labelled(label).filter(func(thing: Thing) -> bool: return thing.label == label).pop_back()


func hang(label: String, parent: Node) -> void:
	one(label).synced.reparent_synced(parent)


func is_below(label: String, parent: Node) -> bool:
	return one(label) != null and one(label).get_parent() == parent


## Blocks this frame until a file exists, and then calls [param then]. Changes that arrived in the
## meantime are applied only after that call.
func stall_until(file: String, then: Callable) -> void:
	var stall := func() -> void:
		while not FileAccess.file_exists(file):
			player.delay_msec(5)
		then.call()
	stall.call_deferred()


func as_numbers(points: PackedVector3Array) -> Array:
	return Array(points).map(func(point: Vector3) -> Array: return [point.x, point.y, point.z])


## The script of a code block; null if it cannot be compiled.
func compiled(code: String) -> GDScript:
	var script := GDScript.new()
	script.source_code = code
	return script if script.reload() == OK else null


func scripted(node: Node, code: String) -> Node:
	node.set_script(compiled(code))
	return node


## Adds an AnimationPlayer with these animations.
func animated(node: Node, animations: PackedStringArray) -> Node:
	var library := AnimationLibrary.new()
	for animation_name in animations:
		var animation := Animation.new()
		animation.length = 10.0
		library.add_animation(animation_name, animation)
	var animation_player := AnimationPlayer.new()
	animation_player.name = "AnimationPlayer"
	animation_player.add_animation_library("", library)
	node.add_child(animation_player)
	return node


func drag(to: Vector2) -> void:
	var event := InputEventMouseMotion.new()
	event.position = to
	event.button_mask = MOUSE_BUTTON_MASK_LEFT
	player.get_viewport().push_input(event)


func press(action: StringName) -> void:
	var event := InputEventAction.new()
	event.action = action
	event.pressed = true
	player.get_viewport().push_input(event)


## Adds a node and a SyncedNode with these settings, only to this player's scene.
func add_synced(node_name: String, root: Node, settings: Dictionary) -> void:
	var synced_node := SyncedNode.new()
	synced_node.name = "SyncedNode"
	for setting: String in settings:
		synced_node.set(setting, settings[setting])
	root.name = node_name
	root.add_child(synced_node)
	world.add_child(root)


## Returns the fitted velocities and the sample's own velocities at several times in the last
## second.
func fits(hand_thing: Thing) -> Array:
	var now := SyncedSession.get_session_time_usec()
	var found := []
	for back in range(200_000, 900_000, 70_000):
		var swing := hand_thing.synced.get_trajectory(now - back - 60_000, now - back)
		var fitted := swing.fit_velocity(50.0)
		var told := swing.get_sample(swing.size() - 1)
		if swing.size() > 4:
			found.append(as_numbers([fitted.linear, told.linear_velocity, fitted.angular, told.angular_velocity]))
	return found


func hand() -> Thing:
	return hands()[0]


func hands() -> Array:
	return labelled("hand")


func own_hand() -> Thing:
	return hands().filter(func(hand: Thing) -> bool: return hand.synced.is_owner())[0]


func things() -> Array[Node3D]:
	var found: Array[Node3D] = []
	found.assign(synced_nodes().map(func(node: SyncedNode) -> Node: return node.get_root()))
	return found


## Maps each synced node's ID to its local state as text.
func tree() -> Dictionary[String, String]:
	var texts: Dictionary[String, String] = {}
	for node in synced_nodes():
		var root := node.get_root()
		var parts := PackedStringArray(["%s owner %d" % [root.get_path(), node.get_owner_id()]])
		for path in node.confirmed_properties + node.live_properties:
			parts.append("%s %s" % [path, var_to_str(root.get_indexed(NodePath(path)))])
		texts[str(node.get_synced_id())] = ", ".join(parts)
	return texts


## Not typed as Purse, since the other test projects share this script and lack that class.
func purse(path: NodePath) -> Node3D:
	return world.get_node(path)
