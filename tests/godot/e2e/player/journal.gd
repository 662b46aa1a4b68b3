class_name Journal
extends Node
## Records signals in order.

const SESSION: Array[StringName] = [
	&"session_joined", &"session_failed", &"session_lost", &"session_resumed", &"session_left", &"server_changed",
	&"player_joined", &"player_left", &"mutation_confirmed", &"mutation_rejected", &"capture_started", &"capture_lost",
	&"changes_skipped", &"host_changed", &"player_returned", &"transaction_decided", &"player_team_changed",
	&"level_authority_changed", &"level_failed",
]
const NODE: Array[StringName] = [
	&"ownership_changed", &"ownership_denied", &"property_confirmed", &"write_rejected", &"despawned",
	&"trace_recording_stopped", &"entered_view", &"left_view",
]
const GRAB: Array[StringName] = [&"grabbed", &"grab_confirmed", &"grab_denied", &"released"]

## The arguments of each emission, by emitter and signal. An emitter is a synced node's id as text,
## a grab's path, or "session".
var _written: Dictionary[String, Dictionary] = {}


func _enter_tree() -> void:
	# Recording a refusal must not keep it out of the log, which the tests check.
	set_meta(&"_observes_only", ["mutation_rejected", "write_rejected", "ownership_denied", "grab_denied"])
	_listen(SyncedSession, SESSION, "session")
	_listen(SyncedSession.moderation, [&"player_muted_changed", &"player_blocked_changed"], "session")
	_listen(SyncedSession.replay, [&"seeked", &"finished", &"truncated"], "session")
	get_tree().node_added.connect(_on_node_added)


## Stops recording the signals of new nodes, to keep this cost out of measurements.
func leave_out_nodes() -> void:
	get_tree().node_added.disconnect(_on_node_added)


## The arguments of each emission by the session.
func all(signal_name: StringName) -> Array:
	return _times("session", signal_name)


## The number of emissions by the session.
func count(signal_name: StringName) -> int:
	return all(signal_name).size()


## The arguments of the session's last emission.
func last(signal_name: StringName) -> Array:
	return all(signal_name)[-1] if count(signal_name) > 0 else []


## The arguments of each emission by a node.
func of(node: SyncedNode, signal_name: StringName) -> Array:
	return _times(str(node.get_synced_id()), signal_name)


## The arguments of each emission by a grab.
func of_grab(grab: SyncedGrab, signal_name: StringName) -> Array:
	return _times(str(grab.get_path()), signal_name)


## For each node id, the arguments of each emission of this signal.
func of_nodes(signal_name: StringName) -> Dictionary[String, Array]:
	var found: Dictionary[String, Array] = {}
	for subject in _written:
		if subject.is_valid_int() and not _times(subject, signal_name).is_empty():
			found[subject] = _times(subject, signal_name)
	return found


func _times(subject: String, signal_name: StringName) -> Array:
	return _written.get(subject, {}).get(signal_name, [])


## A reparented node enters the tree a second time.
func _on_node_added(node: Node) -> void:
	if node is SyncedNode and not node.has_meta(&"is_in_journal"):
		node.set_meta(&"is_in_journal", true)
		_listen(node, NODE, str((node as SyncedNode).get_synced_id()))
	elif node is SyncedGrab and not node.has_meta(&"is_in_journal"):
		node.set_meta(&"is_in_journal", true)
		_listen(node, GRAB, str(node.get_path()))


func _listen(object: Object, signals: Array[StringName], subject: String) -> void:
	for signal_name in signals:
		object.connect(signal_name, _write.bind(signal_name, subject))


func _write(...words: Array) -> void:
	var subject: String = words.pop_back()
	var signal_name: StringName = words.pop_back()
	_written.get_or_add(subject, {}).get_or_add(signal_name, []).append(words)
