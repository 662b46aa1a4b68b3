extends RefCounted
## Builds the same scenes for each way of networking. Every scene gets a path, as if it were a file.

enum Networking { NONE, SYNCED, BUILT_IN }

const ADDON_AVATAR := "res://addons/synced_node/avatar/body.tscn"
const PlainAvatar := preload("things/plain_avatar.gd")

var _networking: Networking
var _mesh := BoxMesh.new()
## A scene can be loaded by its path only while it is referenced.
var _scenes: Dictionary[String, PackedScene] = {}


func _init(networking: Networking) -> void:
	_networking = networking


## Returns the scene of a prop, a mover, a body, a ball, an npc, a socket or an avatar.
func thing(kind: String) -> PackedScene:
	if kind not in _scenes:
		_pack(kind, call("_make_" + kind))
	return _scenes[kind]


## Returns a scene with [param count] things on the ground, in rows that begin at [param corner].
func grid(title: String, kind: String, count: int, corner: Vector3, step: float, width: int) -> PackedScene:
	var root := Node3D.new()
	for index in count:
		var instance: Node3D = thing(kind).instantiate()
		instance.name = "%s%d" % [kind, index]
		instance.position = corner + step * Vector3(index % width, 0, floori(float(index) / width))
		_add(root, instance)
	return _pack(title, root)


## Returns a level with [param count] things, of which 75% are props, 15% movers and 10% bodies.
func level(title: String, count: int) -> PackedScene:
	var root := Node3D.new()
	var percents := {prop = 75, mover = 15, body = 10}
	for kind: String in percents:
		var corner := Vector3(5, 0.1, 5 + 40 * root.get_child_count())
		_add(root, grid(title + kind, kind, roundi(count * percents[kind] / 100.0), corner, 1.0, 150).instantiate())
	return _pack(title, root)


func ground() -> PackedScene:
	var root := StaticBody3D.new()
	var box := BoxShape3D.new()
	box.size = Vector3(600, 1, 600)
	root.position.y = -0.5
	_add_shape(root, box)
	return _pack("Ground", root)


## Returns a scene that spawns bodies below its root.
func spawner() -> PackedScene:
	var root := Node3D.new()
	var path := thing("body").resource_path
	if _networking == Networking.SYNCED:
		_replicate(root, [], false)
		_add(root, _addon_node("SyncedSpawner", {spawnable_scenes = PackedStringArray([path])}))
	elif _networking == Networking.BUILT_IN:
		var built_in := MultiplayerSpawner.new()
		built_in.spawn_path = ^".."
		built_in.add_spawnable_scene(path)
		_add(root, built_in)
	return _pack("Spawned", root)


func _make_prop() -> Node:
	var prop := _model(preload("things/prop.gd"))
	return _replicate(prop, ["count", "is_open", "label"], false)


func _make_mover() -> Node:
	return _replicate(_model(), [], true)


func _make_body() -> Node:
	var box := BoxShape3D.new()
	box.size = Vector3.ONE * 0.2
	return _rigid_body(box, null)


func _make_ball() -> Node:
	var sphere := SphereShape3D.new()
	sphere.radius = 0.1
	return _rigid_body(sphere, preload("things/ball.gd"))


func _make_npc() -> Node:
	var swing := Animation.new()
	swing.loop_mode = Animation.LOOP_LINEAR
	swing.track_set_path(swing.add_track(Animation.TYPE_VALUE), ^"Arm:rotation")
	swing.track_insert_key(0, 0.0, Vector3.ZERO)
	swing.track_insert_key(0, 0.5, Vector3.RIGHT)
	var library := AnimationLibrary.new()
	library.add_animation(&"walk", swing)
	library.add_animation(&"run", swing)
	var player := AnimationPlayer.new()
	player.add_animation_library(&"", library)
	var npc := _model(preload("things/npc.gd"))
	_add(npc, _model()).name = "Arm"
	_add(npc, player)
	return _replicate(npc, ["action"], true)


func _make_socket() -> Node:
	return _addon_node("SyncedSocket") if _networking == Networking.SYNCED else Node3D.new()


## The addon's hands are sampled at 1 kHz, from its synthetic source.
func _make_avatar() -> Node:
	if _networking == Networking.SYNCED:
		var avatar: Node = load(ADDON_AVATAR).instantiate()
		for hand: String in ["LeftHand", "RightHand"]:
			var source := ClassDB.class_get_integer_constant(&"SyncedNode", &"SOURCE_SYNTHETIC")
			avatar.get_node(hand + "/SyncedNode").tracker_source = source
		return avatar
	var plain := PlainAvatar.new()
	var paths: Array[String] = []
	for part in PlainAvatar.PARTS:
		_add(plain, Node3D.new()).name = part
		paths.append_array([part + ":position", part + ":quaternion"])
	_add_synchronizer(plain, [], paths)
	return plain


func _rigid_body(shape: Shape3D, script: Script) -> Node:
	var body := RigidBody3D.new()
	body.set_script(script)
	body.add_to_group(&"bodies", true)
	_add(body, _model())
	_add_shape(body, shape)
	_replicate(body, [], true)
	if _networking == Networking.SYNCED:
		_add(body, _addon_node("SyncedGrab", {auto_grab = true}))
	return body


## MultiplayerSynchronizer sends what rests only when it changes. Things without a script rest.
func _replicate(root: Node, confirmed: Array[String], has_pose: bool) -> Node:
	var live: Array[String] = []
	if has_pose:
		live.append("transform")
	if _networking == Networking.SYNCED:
		var lanes := {confirmed_properties = PackedStringArray(confirmed), live_properties = PackedStringArray(live)}
		_add(root, _addon_node("SyncedNode", lanes))
	elif _networking == Networking.BUILT_IN and root.get_script() == null:
		_add_synchronizer(root, confirmed + live, [])
	elif _networking == Networking.BUILT_IN:
		_add_synchronizer(root, confirmed, live)
	return root


func _add_synchronizer(root: Node, on_change: Array[String], always: Array[String]) -> void:
	var config := SceneReplicationConfig.new()
	for property: String in on_change + always:
		var path := NodePath(property if ":" in property else ".:" + property)
		config.add_property(path)
		if property in on_change:
			config.property_set_replication_mode(path, SceneReplicationConfig.REPLICATION_MODE_ON_CHANGE)
	var synchronizer := MultiplayerSynchronizer.new()
	synchronizer.replication_config = config
	_add(root, synchronizer)


func _model(script: Script = null) -> MeshInstance3D:
	var model := MeshInstance3D.new()
	model.set_script(script)
	model.mesh = _mesh
	return model


func _add_shape(body: Node, shape: Shape3D) -> void:
	_add(body, CollisionShape3D.new()).shape = shape


func _addon_node(type: StringName, settings := {}) -> Node:
	var node: Node = ClassDB.instantiate(type)
	for setting: StringName in settings:
		node.set(setting, settings[setting])
	return node


func _add(root: Node, child: Node) -> Node:
	root.add_child(child, child.name.is_empty())
	child.owner = root
	return child


func _pack(title: String, root: Node) -> PackedScene:
	var scene := PackedScene.new()
	root.name = title
	scene.pack(root)
	root.free()
	scene.take_over_path("res://built/%s.tscn" % title)
	_scenes[title] = scene
	return scene
