extends Node3D
## One player's game, with the addon, with Godot's own multiplayer, or without networking.

const Scenes := preload("scenes.gd")
const Networking := Scenes.Networking
const SOCKETS := 20
const ENET_TIMEOUT_MSEC := 300_000

var is_host := false
## The Unix time at which a watched node has last entered the view.
var last_entry_time := 0.0

var _networking: Networking
var _scenes: Scenes
var _session: Object
var _avatars: Node
var _level: Array[Node]
var _level_paths: PackedStringArray
var _entered: Node
var _watch_stride := 1
## The number of watched nodes of the level that have yet to enter the view.
var _awaited := 0


func _process(_delta: float) -> void:
	var seconds := Time.get_ticks_msec() / 1000.0
	$Camera3D.position.y = 1.6 + 0.03 * sin(2.0 * seconds)
	$Camera3D.rotation.x = 0.2 * sin(seconds)


func _physics_process(_delta: float) -> void:
	var tick := Engine.get_physics_frames()
	if is_host and tick % 36 == 0 and has_node("PartyProps"):
		$PartyProps.get_children().pick_random().count += 1


func begin(networking: Networking, hosts: bool) -> void:
	_networking = networking
	_scenes = Scenes.new(networking)
	is_host = hosts
	if networking == Networking.SYNCED:
		_session = Engine.get_singleton(&"SyncedSession")
	add_child(_scenes.ground().instantiate())


## Hosts or joins a game on this machine.
func connect_at(port: int) -> void:
	if _networking == Networking.SYNCED and is_host:
		_session.host({port = port, address = "127.0.0.1", identity = false})
	elif _networking == Networking.SYNCED:
		_session.connect_to_server("synced://127.0.0.1:%d" % port, {identity = false, timeout_msec = 30000})
	elif _networking == Networking.BUILT_IN:
		var peer := ENetMultiplayerPeer.new()
		if is_host:
			peer.set_bind_ip("127.0.0.1")
			peer.create_server(port)
		else:
			peer.create_client("127.0.0.1", port)
		# Opening a large level can block a game for longer than ENet waits.
		peer.peer_connected.connect(func(id: int) -> void: peer.get_peer(id).set_timeout(0, ENET_TIMEOUT_MSEC, ENET_TIMEOUT_MSEC))
		multiplayer.multiplayer_peer = peer


func is_connected_to_game() -> bool:
	if _session:
		return _session.is_joined()
	return multiplayer.multiplayer_peer.get_connection_status() == MultiplayerPeer.CONNECTION_CONNECTED


func count_players() -> int:
	return _session.get_players().size() if _session else multiplayer.get_peers().size() + 1


func leave() -> void:
	if _session:
		_session.leave()
		while _session.get_state() != _session.STATE_OFFLINE:
			await get_tree().process_frame
	elif _networking == Networking.BUILT_IN:
		multiplayer.multiplayer_peer.close()
		multiplayer.multiplayer_peer = OfflineMultiplayerPeer.new()


func delay_network(round_trip_msec: int) -> void:
	_session.debug.set_network_conditions({round_trip_msec = round_trip_msec})


## Builds three levels. [method is_level_ready] watches one in [param stride] of their nodes.
func prepare_levels(count: int, stride: int) -> void:
	_watch_stride = stride
	for title: String in ["First", "Second", "Third"]:
		_level_paths.append(_scenes.level(title, count).resource_path)
	if _session:
		ProjectSettings.set_setting("synced_node/levels/scenes", _level_paths)
		_session.level_loader = _load_level


## Takes only this player to a level.
func enter_level(index: int) -> void:
	_load_level(_level_paths[index])


## With the addon, the host takes the guests along.
func change_level(index: int) -> void:
	if not _session:
		enter_level(index)
	elif is_host:
		_session.change_level(_level_paths[index])


func is_level_ready(index: int) -> bool:
	return _entered.scene_file_path == _level_paths[index] and _awaited == 0


## Adds 100 bodies at rest and 10 in motion, 20 sockets, 200 props and 10 characters.
func open_party() -> void:
	_open(_scenes.grid("Resting", "body", 100, Vector3(3, 0.1, -3), 0.5, 10))
	_open(_scenes.grid("Sockets", "socket", SOCKETS, Vector3(-10, 1, 4), 1.0, SOCKETS))
	_open(_scenes.grid("Balls", "ball", 10, Vector3(-7, 0.1, -3), 1.5, 3))
	_open(_scenes.grid("PartyProps", "prop", 200, Vector3(-10, 0.1, 6), 1.0, 20))
	_open(_scenes.grid("Npcs", "npc", 10, Vector3(-6, 0.1, -9), 3.0, 5))


## Adds a level in which nothing changes.
func open_level(kind: String, count: int) -> void:
	_open(_scenes.grid("Level", kind, count, Vector3(5, 0.1, 5), 1.0, 150))
	_level = $Level.get_children()
	for thing in _level if _session else []:
		_await_entry(thing)


func open_spawner() -> void:
	_open(_scenes.spawner())


## A player who is not measured saves processor time: it neither speaks nor animates humanoids.
func add_avatars(is_measured: bool) -> void:
	var scene := _scenes.thing("avatar")
	if _networking == Networking.SYNCED:
		_avatars = load("res://addons/synced_node/avatar/synced_avatar.gd").new()
		_avatars.body_scene = scene.resource_path
		_avatars.circle_radius = 2.0
		_avatars.animate_hands = false
		_avatars.voice_enabled = is_measured
		if not is_measured:
			_avatars.personal_space = 0.0
			_avatars.avatar_added.connect(_remove_humanoid, CONNECT_DEFERRED)
	else:
		_avatars = MultiplayerSpawner.new()
		_avatars.spawn_path = ^"."
		_avatars.spawn_function = _make_plain_avatar
	_avatars.name = "Avatars"
	add_child(_avatars)


## With Godot's own multiplayer, the host spawns the avatars of all players.
func spawn_avatars() -> void:
	if _networking == Networking.BUILT_IN:
		for id: int in PackedInt32Array([1]) + multiplayer.get_peers():
			_avatars.spawn(id)


func count_avatars() -> int:
	return _avatars.get_avatars().size() if _session else _avatars.get_child_count()


## Takes a resting body into each hand. The host also fills the sockets.
func take_things() -> void:
	var avatar: Node = _avatars.get_avatar()
	var index := SOCKETS + (0 if is_host else 2)
	for hand: String in ["LeftHand", "RightHand"]:
		var body: Node3D = $Resting.get_child(index)
		var grab := body.get_node("SyncedGrab")
		body.global_position = avatar.get_node(hand).global_position
		grab.auto_grab = false
		grab.grab(avatar.get_node(hand + "/SyncedNode"))
		index += 1
	for socket in $Sockets.get_children() if is_host else []:
		socket.insert($Resting.get_child(socket.get_index()))


## Returns the number of bodies in hands and sockets.
func count_attached() -> int:
	var is_attached := func(body: Node) -> bool: return body.get_node("SyncedNode").get_holder() != null
	return $Resting.get_children().filter(is_attached).size()


func count_speakers() -> int:
	var is_speaking := func(avatar: Node) -> bool: return avatar.voice != null and avatar.voice.is_speaking()
	return _avatars.get_avatars().filter(is_speaking).size()


func count_awake() -> int:
	var is_awake := func(body: RigidBody3D) -> bool: return not (body.sleeping or body.freeze)
	return get_tree().get_nodes_in_group(&"bodies").filter(is_awake).size()


## Whether the session has at least this many nodes, if it is the addon's, and the level's have entered
## the view. A guest spreads that work over many frames.
func has_synced_nodes(count: int) -> bool:
	if not _session:
		return true
	return _awaited == 0 and _session.debug.get_stats().get("client", {}).get("world", {}).get("nodes", 0) >= count


## Reads the three variables of each prop of the level, which is the least that polling can do.
func scan() -> int:
	var changed := 0
	for prop in _level:
		if prop.count != 0 or prop.is_open or prop.label != "closed":
			changed += 1
	return changed


## Changes some resting props, one after the other. Returns the longest time until a change was
## proposed, in milliseconds.
func longest_change_msec(count: int) -> float:
	var longest_usec := 0
	for index in count:
		var prop := _level[randi() % _level.size()]
		await get_tree().process_frame
		var began_usec := Time.get_ticks_usec()
		var node := prop.get_node("SyncedNode")
		var version: int = node.get_property_version("count")
		prop.count += 1
		while not node.is_pending() and node.get_property_version("count") == version:
			await get_tree().process_frame
		longest_usec = maxi(longest_usec, Time.get_ticks_usec() - began_usec)
	return longest_usec / 1000.0


func call_prop(count: int) -> void:
	var prop := _level[0]
	for call_number in count:
		if _session:
			prop.get_node("SyncedNode").call_synced(&"ping")
		else:
			prop.ping.rpc()


func count_calls() -> int:
	return _level[0].pings


func spawn_bodies(count: int) -> void:
	var scene := _scenes.thing("body")
	for index in count:
		var place := Vector3(-20 - index % 40, 0.1, -20 - floori(index / 40.0))
		if _session:
			$Spawned/SyncedSpawner.spawn(scene.resource_path, {position = place}, false)
		else:
			var body: Node3D = scene.instantiate()
			body.name = "Body%d" % index
			body.position = place
			$Spawned.add_child(body)


func count_bodies() -> int:
	return get_tree().get_node_count_in_group(&"bodies")


func _load_level(path: String) -> void:
	if _entered:
		remove_child(_entered)
		_entered.queue_free()
	_entered = load(path).instantiate()
	_awaited = 0
	for group in _entered.get_children():
		_freeze_for_guest(group)
		for index in range(group.get_child_count() - 1, -1, -_watch_stride) if _session else []:
			_await_entry(group.get_child(index))
	add_child(_entered)


func _await_entry(thing: Node) -> void:
	thing.get_node("SyncedNode").entered_view.connect(_count_entry, CONNECT_ONE_SHOT)
	_awaited += 1


func _count_entry() -> void:
	_awaited -= 1
	last_entry_time = Time.get_unix_time_from_system()


func _open(scene: PackedScene) -> void:
	var root := scene.instantiate()
	_freeze_for_guest(root)
	add_child(root)


## With Godot's own multiplayer, only the host simulates bodies.
func _freeze_for_guest(root: Node) -> void:
	if _networking == Networking.BUILT_IN and not is_host:
		for body: RigidBody3D in root.find_children("*", "RigidBody3D", false):
			body.freeze = true


func _make_plain_avatar(id: int) -> Node:
	var avatar := _scenes.thing("avatar").instantiate()
	avatar.name = str(id)
	avatar.set_multiplayer_authority(id)
	return avatar


func _remove_humanoid(avatar: Node) -> void:
	if avatar.humanoid != null:
		avatar.humanoid.queue_free()
		avatar.humanoid = null
