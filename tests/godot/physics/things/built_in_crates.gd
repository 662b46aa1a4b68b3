class_name BuiltInCrates
extends Crates
## Replicated by MultiplayerSynchronizer over ENet. The host simulates every body, and sends its
## position and rotation in each frame. Each player moves their own hand.


var _sharing_usec := 0.0


func _ready() -> void:
	get_tree().multiplayer_poll = false


## Polls the multiplayer API as the scene tree would, and measures the time.
func _process(_delta: float) -> void:
	var before := Time.get_ticks_usec()
	multiplayer.poll()
	_sharing_usec += Time.get_ticks_usec() - before


func sharing_usec() -> float:
	var taken := _sharing_usec
	_sharing_usec = 0.0
	return taken


func sharer() -> Node:
	var config := SceneReplicationConfig.new()
	for property: NodePath in [^".:position", ^".:rotation"]:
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
