class_name BuiltInCrates
extends Crates
## Replicated by MultiplayerSynchronizer over ENet. The host simulates every body, and sends its
## position and rotation in each frame. Each player moves their own hand.

## The weight of one tick in the mean age of the host's updates.
const AGE_WEIGHT := 0.05

## The Unix time of the host's last tick, in seconds.
var host_time := Time.get_unix_time_from_system()

var _age_sec := 0.0
var _sharing_usec := 0.0


func _ready() -> void:
	get_tree().multiplayer_poll = false
	add_child(_synchronizer([^".:host_time"]))


func _physics_process(_delta: float) -> void:
	var now := Time.get_unix_time_from_system()
	if not crates[0].freeze:
		host_time = now
	_age_sec = lerpf(_age_sec, now - host_time, AGE_WEIGHT)


## Polls the multiplayer API as the scene tree would, and measures the time.
func _process(_delta: float) -> void:
	var before := Time.get_ticks_usec()
	multiplayer.poll()
	_sharing_usec += Time.get_ticks_usec() - before


func sharing_usec() -> float:
	var taken := _sharing_usec
	_sharing_usec = 0.0
	return taken


func delay_usec(_crate: RigidBody3D) -> float:
	return _age_sec * 1e6


func sharer() -> Node:
	return _synchronizer([^".:position", ^".:rotation"])


func _synchronizer(properties: Array[NodePath]) -> Node:
	var config := SceneReplicationConfig.new()
	for property in properties:
		config.add_property(property)
	var node := MultiplayerSynchronizer.new()
	node.name = "MultiplayerSynchronizer"
	node.replication_config = config
	return node


func host(port: int) -> void:
	var peer := ENetMultiplayerPeer.new()
	assert(peer.create_server(port, PLAYERS - 1) == OK)
	multiplayer.multiplayer_peer = peer


func join(port: int) -> void:
	for body: RigidBody3D in crates + balls:
		body.freeze = true
	var peer := ENetMultiplayerPeer.new()
	assert(peer.create_client("127.0.0.1", port) == OK)
	multiplayer.multiplayer_peer = peer


func has_peers(number: int) -> bool:
	return multiplayer.get_peers().size() == number


## Notifies all players that this player controls a hand.
func take_hand(player: int) -> void:
	_give_hand.rpc(player)


func throw(body: RigidBody3D, from: Vector3, velocity: Vector3) -> void:
	_throw.rpc_id(1, get_path_to(body), from, velocity)


@rpc("any_peer", "call_local", "reliable")
func _give_hand(player: int) -> void:
	hands[player].set_multiplayer_authority(multiplayer.get_remote_sender_id())


@rpc("any_peer", "call_local", "reliable")
func _throw(path: NodePath, from: Vector3, velocity: Vector3) -> void:
	var body: RigidBody3D = get_node(path)
	body.position = from
	body.linear_velocity = velocity
