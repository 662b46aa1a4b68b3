extends VBoxContainer
## Lists the players of the session, those who have just left, and the blocked ones.

## Emitted when a player's Report button is pressed.
signal report_requested(player_id: int, player_name: String)
## Emitted when a player's Kick button is pressed.
signal kick_requested(player_id: int, player_name: String)

const _Row := preload("player_row.gd")
const _ROW := preload("player_row.tscn")
## The list keeps this many players who have left, and more while they can still be reported.
const _DEPARTED_KEPT := 16
## Bounds what a player costs who joins again and again.
const _DEPARTED_MAX := 128
## How long a player who has left can be reported.
const _REPORTABLE_USEC := 180_000_000

var _is_due := false


func _ready() -> void:
	SyncedSession.session_joined.connect(_clear.unbind(1))
	set_meta(&"_observes_only", ["session_failed"])
	SyncedSession.session_failed.connect(_queue_update.unbind(2))
	SyncedSession.session_resumed.connect(_queue_update)
	SyncedSession.player_joined.connect(_queue_update.unbind(2))
	SyncedSession.player_returned.connect(_queue_update.unbind(1))
	SyncedSession.player_left.connect(_queue_update.unbind(1))
	SyncedSession.host_changed.connect(_queue_update.unbind(1))
	SyncedSession.moderation.player_blocked_changed.connect(_queue_update.unbind(2))
	visibility_changed.connect(_queue_update)
	_queue_update()


## Lets this player undo a ban, once the banned player has left.
func offer_unban(player_id: int) -> void:
	for row: _Row in get_children():
		if row.player_id == player_id:
			row.is_banned = true
	_queue_update()


## Player ids mean nothing in the next session.
func _clear() -> void:
	for row: _Row in get_children():
		_remove(row)
	_queue_update()


func _queue_update() -> void:
	if not _is_due:
		_is_due = true
		_update.call_deferred()


# Rows keep their places, or a click could hit another player than the one that it was aimed at.
func _update() -> void:
	_is_due = false
	var players := SyncedSession.get_players() if SyncedSession.is_joined() else {}
	if players.is_empty() and get_child_count() == 0:
		return
	var blocked := SyncedSession.moderation.get_blocked_players()
	var unlisted := players.duplicate()
	var identities := players.keys().map(SyncedSession.get_player_identity)
	var departed: Array[_Row] = []
	var end := 0
	for row: _Row in get_children():
		if not unlisted.erase(row.player_id):
			if row.is_own or (row.identity and row.identity in identities):
				_remove(row)
				continue
			if row.player_id != 0:
				row.mark_departed()
				departed.append(row)
		end += int(row.player_id != 0)
	for player_id: int in unlisted:
		move_child(_add(player_id, SyncedSession.get_player_identity(player_id), unlisted[player_id]), end)
		end += 1
	_limit(departed)
	for row: _Row in get_children():
		row.update(row.player_id in players, blocked.erase(row.identity))
	for identity: String in blocked:
		_add(0, identity, blocked[identity]).update(false, true)


## The briefest visits go first, so that joining and leaving pushes no offender off the list.
func _limit(departed: Array[_Row]) -> void:
	for row: _Row in departed.duplicate():
		if departed.size() > _DEPARTED_KEPT and SyncedSession._get_ticks_usec() - row.left_usec > _REPORTABLE_USEC:
			departed.erase(row)
			_remove(row)
	departed.sort_custom(func(a: _Row, b: _Row) -> bool: return a.get_stay_usec() > b.get_stay_usec())
	while departed.size() > _DEPARTED_MAX:
		_remove(departed.pop_back())


func _add(player_id: int, identity: String, player_name: String) -> _Row:
	var row: _Row = _ROW.instantiate()
	row.player_id = player_id
	row.identity = identity
	row.is_own = player_id != 0 and player_id == SyncedSession.get_player_id()
	# As on the name tag.
	row.player_name = "Player %d" % player_id if player_name == "Player" and player_id != 0 else player_name
	row.report_pressed.connect(report_requested.emit.bind(player_id, row.player_name))
	row.kick_pressed.connect(kick_requested.emit.bind(player_id, row.player_name))
	row.changed.connect(_queue_update)
	add_child(row)
	return row


func _remove(row: _Row) -> void:
	remove_child(row)
	row.queue_free()
