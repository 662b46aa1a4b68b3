extends "res://addons/synced_node/testing/player_test.gd"
## What the tests of attachments share. Player 1 hosts, and players 2 and 3 are guests.

var hand: Node3D


class Output extends Logger:
	## The errors and warnings.
	var problems: Array[String] = []
	var _messages: Array[String] = []

	func _log_error(_function: String, _file: String, _line: int, code: String, _rationale: String, _notify: bool,
			_type: int, _backtraces: Array[ScriptBacktrace]) -> void:
		problems.append(code)

	func _log_message(message: String, _error: bool) -> void:
		_messages.append(message)

	## Returns the plain messages that contain a text.
	func notices(part: String) -> Array[String]:
		return _messages.filter(func(message: String) -> bool: return part in message)


func begin() -> void:
	await open("res://yard.tscn")
	spawn_hand()
	await until("all hands are there", func() -> bool: return all_of(&"hands").size() == players)
	await meet()


func spawn_hand() -> void:
	hand = scene.get_node("Spawner").spawn("res://hand.tscn", {position = Vector3(player, 1, 2)})


func all_of(group: StringName) -> Array[Node]:
	return get_tree().get_nodes_in_group(group)


func hand_of(id: int) -> Node3D:
	for other in all_of(&"hands"):
		if other.get_node("SyncedNode").get_owner_id() == id:
			return other
	return null


func at(path: String) -> Node:
	return scene.get_node_or_null(path)


func holder(path: String) -> Node3D:
	return at(path + "/SyncedNode").get_holder() if at(path) else null


## Moves a thing to this player's hand, and grabs it.
func take(path: String, offset := Vector3.ZERO) -> void:
	at(path).global_transform = hand.global_transform.translated_local(offset)
	check("grabs " + path, at(path + "/SyncedGrab").grab(hand.get_node("SyncedNode")))


## Waits until a thing has this holder and is at this global position, for all players.
func expect(path: String, wanted: Node3D, position: Vector3, tolerance := 0.001) -> void:
	await until("%s is at %s, held by %s" % [path, position, wanted], func() -> bool:
		return at(path) and holder(path) == wanted and not at(path + "/SyncedNode").is_pending() \
				and at(path).global_position.distance_to(position) < tolerance, 20.0)
	await meet()


## Leaves the session. If the last packet were lost, the others would wait for a timeout.
func leave() -> void:
	SyncedSession.debug.set_network_conditions({round_trip_msec = 80})
	await frames(2)
	SyncedSession.leave()
	await SyncedSession.session_left


func frames(count: int) -> void:
	for frame in count:
		await get_tree().process_frame
