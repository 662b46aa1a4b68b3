class_name BuiltInCourt
extends Court
## Replicated by MultiplayerSynchronizer. The host, at side -1, simulates the ball. The guest sends
## its hand, and calls the host for a scripted hit or a catch, which the host always accepts.

## The authority of the guest's hand until the guest has connected.
const NOBODY := 2

## The velocity of the host's ball, because the guest's is frozen.
var ball_velocity := Vector3.ZERO


func _ready() -> void:
	multiplayer.peer_connected.connect(func(peer: int) -> void:
		hands[1].set_multiplayer_authority(maxi(peer, multiplayer.get_unique_id())))


func _physics_process(delta: float) -> void:
	super(delta)
	ball_velocity = path().velocity


func system() -> String:
	return "MultiplayerSynchronizer"


func sides() -> Array:
	return [own_side]


func share() -> void:
	ball.freeze = true
	synchronize(self, [^"Ball:position", ^".:ball_velocity"])
	for side in hands:
		synchronize(hands[side], [^".:position", ^".:rotation"])
	hands[1].set_multiplayer_authority(NOBODY)


func path() -> BallPath:
	return super() if own_side < 0 else BallPath.new(ball.position, ball_velocity)


func place(at: Vector3) -> void:
	_place.rpc_id(1, at)


func strike(velocity: Vector3, spin: Vector3) -> void:
	_strike.rpc_id(1, ball.position, velocity, spin)


@rpc("any_peer", "call_local", "reliable")
func _place(at: Vector3) -> void:
	super.place(at)


@rpc("any_peer", "call_local", "reliable")
func _strike(from: Vector3, velocity: Vector3, spin: Vector3) -> void:
	ball.position = from
	super.strike(velocity, spin)


static func synchronize(root: Node, properties: Array[NodePath]) -> void:
	var node := MultiplayerSynchronizer.new()
	node.replication_config = SceneReplicationConfig.new()
	for property in properties:
		node.replication_config.add_property(property)
	root.add_child(node, true)
