class_name EnetBodies
extends PeersWorld
## Replicated by MultiplayerSynchronizer over ENet, which sends position and rotation in each frame.


func sharer(properties: PackedStringArray) -> Node:
	var config := SceneReplicationConfig.new()
	for property in properties:
		var path := NodePath(".:" + property)
		config.add_property(path)
		config.property_set_replication_mode(path, SceneReplicationConfig.REPLICATION_MODE_ALWAYS)
	var node := MultiplayerSynchronizer.new()
	node.name = "MultiplayerSynchronizer"
	node.replication_config = config
	return node


func host(port: int, clients: int) -> void:
	var peer := ENetMultiplayerPeer.new()
	assert(peer.create_server(port, clients) == OK)
	multiplayer.multiplayer_peer = peer


func join(port: int) -> void:
	var peer := ENetMultiplayerPeer.new()
	assert(peer.create_client("127.0.0.1", port) == OK)
	multiplayer.multiplayer_peer = peer


func has_host() -> bool:
	return multiplayer.get_peers().has(1)


func has_peers(number: int) -> bool:
	return multiplayer.get_peers().size() == number


## Stops sending, since ENet reports errors for packets to clients that have left.
func rest() -> void:
	super()
	for body in bodies:
		(body.get_node("MultiplayerSynchronizer") as MultiplayerSynchronizer).public_visibility = false


func leave() -> void:
	multiplayer.multiplayer_peer.close()
	multiplayer.multiplayer_peer = OfflineMultiplayerPeer.new()
