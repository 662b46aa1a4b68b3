extends Node
## Notes where a bot's game shows the bodies and the avatars in each frame, for the film. A recording
## of the room has only what the server has seen.

## The round trip of a bot that is filmed, in milliseconds. scripts/demo sets this variable.
const VARIABLE := "DEMO_FILM_ROUND_TRIP"

var _bot: Bot
var _nodes: Array[Node] = []
## For each frame: the session time in microseconds, the round trip in milliseconds, and the global
## transforms by path.
var _frames: Array[Array] = []


func _init(bot: Bot) -> void:
	_bot = bot
	SyncedSession.debug.set_network_conditions({round_trip_msec = OS.get_environment(VARIABLE).to_float()})


func _ready() -> void:
	_nodes = _bot.world.find_children("*", "RigidBody3D", true, false)
	_bot.world.balls.child_entered_tree.connect(func(node: Node) -> void: _nodes.append(node))
	# The frame has ended, and the next one has not moved anything yet.
	get_tree().process_frame.connect(_note)


func _exit_tree() -> void:
	var file := FileAccess.open(Arguments.value("--report").get_basename() + ".screen", FileAccess.WRITE)
	file.store_var(_frames)


func _note() -> void:
	var shown := _nodes.filter(is_instance_valid)
	for avatar in _bot.avatars():
		shown.append_array([avatar, avatar.head, avatar.left_hand, avatar.right_hand])
	var transforms := {}
	for node: Node in shown:
		if node is Node3D and node.is_inside_tree():
			transforms[node.get_path()] = node.global_transform
	_frames.append([SyncedSession.get_session_time_usec(), SyncedSession.get_round_trip_msec(), transforms])
