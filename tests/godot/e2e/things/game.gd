class_name PeerGame
extends Node
## Uses Godot's own multiplayer over any peer, and records what happens. Peer ids are in brackets.

## The bytes of [method send_probe]. They are not recorded, because they are repeated.
const PROBE: PackedByteArray = [0]

var record: Array[String] = []
## The next number that each sender's stream should bring, by sender and channel.
var counted: Dictionary[String, int] = {}
var sent := 0
## The id that the peer had when it was assigned.
var first_id := 0
var closes_in_signal := false
var completes_auth := true
## Runs in each frame, to repeat what may be lost.
var repeated := Callable()
var cubes := Node.new()

var _spawner := MultiplayerSpawner.new()
var _heard: Dictionary[String, bool] = {}

@onready var api: SceneMultiplayer = multiplayer


class Cube extends Node3D:
	var label := ""
	var is_greeted := false

	@rpc("reliable")
	func greet() -> void:
		is_greeted = true


class Sink extends Node:
	var game: PeerGame

	@rpc("any_peer")
	func accept(value: Variant) -> void:
		game.record.append("%s <%d>" % [type_string(typeof(value)), multiplayer.get_remote_sender_id()])


func _ready() -> void:
	cubes.name = "Cubes"
	add_child(cubes)
	_spawner.name = "Spawner"
	_spawner.spawn_path = "../Cubes"
	_spawner.spawn_function = _cube
	add_child(_spawner)
	for event: String in ["connected_to_server", "connection_failed", "server_disconnected"]:
		api.connect(event, func() -> void: record.append(event))
	for event: String in ["peer_connected", "peer_disconnected", "peer_authenticating", "peer_authentication_failed"]:
		api.connect(event, func(id: int) -> void: record.append("%s <%d>" % [event, id]))
	api.peer_packet.connect(func(id: int, bytes: PackedByteArray) -> void:
		if bytes != PROBE:
			record.append("bytes %s <%d>" % [bytes, id]))
	api.peer_disconnected.connect(func(_id: int) -> void:
		if closes_in_signal:
			api.multiplayer_peer.close())
	api.peer_authenticating.connect(func(id: int) -> void: api.send_auth(id, [7]))
	api.auth_timeout = 0
	api.auth_callback = func(id: int, bytes: PackedByteArray) -> void:
		record.append("auth %s <%d>" % [bytes, id])
		if completes_auth:
			api.complete_auth(id)


func _process(_delta: float) -> void:
	if repeated.is_valid():
		repeated.call()


func use(peer: MultiplayerPeer) -> void:
	api.multiplayer_peer = peer
	first_id = api.get_unique_id()
	record.append("status %d, server %s" % [peer.get_connection_status(), api.is_server()])


## Assigns a new [SyncedMultiplayerPeer], if the method succeeds on it.
func start(method: StringName, arguments: Array) -> Error:
	var peer := SyncedMultiplayerPeer.new()
	peer.server_started.connect(func() -> void: record.append("server_started"))
	var error: Error = peer.callv(method, arguments)
	if error == OK:
		record.clear()
		use(peer)
	return error


func use_session() -> void:
	use(SyncedSession.get_multiplayer_peer())


## Adds a node at the root that records the type of whatever it is called with.
func add_sink() -> void:
	var sink := Sink.new()
	sink.name = "Sink"
	sink.game = self
	get_tree().root.add_child(sink)


func has(beginning: String) -> bool:
	return record.any(func(line: String) -> bool: return line.begins_with(beginning))


func take() -> Array[String]:
	var taken := record
	record = []
	return taken


## Calls a method on a node that was spawned just before, which needs order on channel 0.
func spawn(count: int) -> void:
	for number in count:
		(_spawner.spawn(number) as Cube).greet.rpc()


func count_cubes(is_wanted: Callable) -> int:
	return cubes.get_children().filter(is_wanted).size()


## Sends the next numbers on two channels.
func count_on(target: int, numbers: int) -> void:
	for number in numbers:
		_count.rpc_id(target, sent, 0)
		_count_aside.rpc_id(target, sent, 2)
		sent += 1


func say(method: StringName, target: int, size: int) -> void:
	var bytes := PackedByteArray(range(size))
	var tag := "%s of %d to <%d>" % [method, size, absi(target)]
	if method.begins_with("reliable"):
		rpc_id(target, method, tag, bytes, 0)
	else:
		repeated = func() -> void: rpc_id(target, method, tag, bytes, Engine.get_process_frames())


## Sends a packet to peer 1 in each transfer mode, on two channels.
func send_probe() -> void:
	for mode: MultiplayerPeer.TransferMode in 3:
		for channel: int in [0, 5]:
			api.send_bytes(PROBE, 1, mode, channel)


## Takes the packets in place of Godot, which relays them with the mode and channel that it reads.
func read_probes() -> void:
	var peer := api.multiplayer_peer
	peer.poll()
	while peer.get_available_packet_count() > 0:
		var line := "mode %d, channel %d <%d>" % [peer.get_packet_mode(), peer.get_packet_channel(), peer.get_packet_peer()]
		line += ": %s" % peer.get_packet()
		if line not in record:
			record.append(line)
	record.sort()


@rpc("any_peer", "reliable")
func reliable(tag: String, bytes: PackedByteArray, _frame: int) -> void:
	record.append("%s from <%d>, hash %d" % [tag, api.get_remote_sender_id(), hash(bytes)])


@rpc("any_peer", "call_local", "reliable", 3)
func reliable_local(tag: String, bytes: PackedByteArray, frame: int) -> void:
	reliable(tag, bytes, frame)


@rpc("any_peer", "unreliable")
func unreliable(tag: String, bytes: PackedByteArray, frame: int) -> void:
	var key := "%s %d" % [tag, api.get_remote_sender_id()]
	if not _heard.has(key):
		_heard[key] = true
		reliable(tag, bytes, frame)


@rpc("any_peer", "call_remote", "unreliable_ordered", 1)
func ordered(tag: String, bytes: PackedByteArray, frame: int) -> void:
	var key := "ordered %d" % api.get_remote_sender_id()
	if frame <= counted.get(key, -1):
		record.append("out of order")
	counted[key] = frame
	unreliable(tag, bytes, frame)


@rpc("any_peer", "reliable")
func _count(number: int, channel: int) -> void:
	var key := "%d/%d" % [api.get_remote_sender_id(), channel]
	if number != counted.get(key, 0):
		record.append("gap before %d" % number)
	counted[key] = number + 1


@rpc("any_peer", "call_remote", "reliable", 2)
func _count_aside(number: int, channel: int) -> void:
	_count(number, channel)


func has_counted(sender: int, count: int) -> bool:
	return [0, 2].all(func(channel: int) -> bool: return counted.get("%d/%d" % [sender, channel]) == count)


func _cube(number: int) -> Node:
	var config := SceneReplicationConfig.new()
	config.add_property(".:transform")
	config.add_property(".:label")
	config.property_set_replication_mode(".:label", SceneReplicationConfig.REPLICATION_MODE_ON_CHANGE)
	var synchronizer := MultiplayerSynchronizer.new()
	synchronizer.name = "Synchronizer"
	synchronizer.replication_config = config
	synchronizer.replication_interval = 0.1
	var cube := Cube.new()
	cube.name = str(number)
	cube.add_child(synchronizer)
	return cube
