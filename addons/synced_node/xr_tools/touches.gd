extends Node3D
## The base of the nodes that SyncedXRTools adds to buttons and levers. It tells all players which
## parts of the parent each of them touches, as one bit per part.

## The shortest time between two answers, in seconds. Any player can ask at any rate.
const ANSWER_INTERVAL := 0.5

var _synced := SyncedNode.new()
var _own := 0
var _others: Dictionary[int, int] = {}
var _is_shared := false
## Whether another player may believe that this one touches a part.
var _has_touched := false
var _is_answer_due := false


func _init() -> void:
	name = "SyncedTouches"
	_synced.name = "SyncedNode"
	_synced.entered_view.connect(_on_entered_view)
	_synced.left_view.connect(_forget_all)
	_synced.tree_exiting.connect(_on_exiting)
	# A report may arrive after the end of its level, which is no mistake of the game.
	_synced.write_rejected.connect(func(_code: String, _message: String) -> void: pass)
	add_child(_synced)
	SyncedSession.player_left.connect(_store.bind(0))
	SyncedSession.changes_skipped.connect(_send.bind(true))
	SyncedSession.session_left.connect(_forget_all)
	set_meta(&"_observes_only", ["session_failed", "changes_skipped"])
	SyncedSession.session_failed.connect(_forget_all.unbind(2))


## Called with the parts that other players touch, whenever those may have changed.
func _on_touched(_parts: int) -> void:
	pass


## Sets the parts that this player touches.
func _touch(parts: int) -> void:
	if parts != _own:
		_own = parts
		_has_touched = true
		_send(false)


func _send(asks: bool) -> void:
	var is_online := SyncedSession.get_state() in [SyncedSession.STATE_JOINED, SyncedSession.STATE_RECONNECTING]
	if _is_shared and is_online and is_inside_tree() and _synced.is_in_view() and not SyncedSession.replay.is_active():
		_synced.call_synced(&"_report", [_own, asks])


@rpc("any_peer", "reliable")
func _report(parts: int, asks: bool) -> void:
	if asks and _has_touched and not _is_answer_due:
		_is_answer_due = true
		get_tree().create_timer(ANSWER_INTERVAL).timeout.connect(_answer)
	_store(SyncedSession.get_remote_sender_id(), parts)


func _answer() -> void:
	_is_answer_due = false
	_send(false)


func _store(player_id: int, parts: int) -> void:
	if parts != 0:
		_others[player_id] = parts
	elif not _others.erase(player_id):
		return
	var all := 0
	for touched: int in _others.values():
		all |= touched
	if is_inside_tree():
		_on_touched(all)


func _on_entered_view() -> void:
	_forget_all()
	_is_shared = true
	# This also clears what the player touched before its game was restarted.
	_send(true)


func _on_exiting() -> void:
	_touch(0)


func _forget_all() -> void:
	_is_shared = false
	for player_id: int in _others.keys():
		_store(player_id, 0)
