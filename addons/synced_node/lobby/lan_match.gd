extends Node
## What [i]Play[/i] does without a server: it tries the games on the local network in turn, and hosts
## if none admits the player. Until a guest arrives, it gives up that game for one that appears later.

signal join_requested(url: String)
signal host_requested
signal stopped

enum Step { IDLE, CHOOSING, JOINING, HOSTING }

## A game that should have come to this one, and is still listed after this time, is not searching.
const PATIENCE_SEC := 5.0

var _step := Step.IDLE
var _url := ""
## The URLs that could not be joined. Each is skipped for as long as it is listed.
var _failed := []
## The rank of the game that this player has hosted. It stays listed for a moment after its end.
var _own_rank := ""
var _patience := Timer.new()


func _init() -> void:
	_patience.one_shot = true
	_patience.timeout.connect(_meet_others.bind(true))
	add_child(_patience)


func _ready() -> void:
	SyncedSession.session_joined.connect(_on_joined.unbind(1))
	SyncedSession.player_joined.connect(_meet_others.unbind(1))
	SyncedSession.session_left.connect(_on_ended.bind(""))
	set_meta(&"_observes_only", ["session_failed"])
	SyncedSession.session_failed.connect(_on_ended.unbind(1))
	SyncedSession.lan.games_changed.connect(_on_games_changed)


func _exit_tree() -> void:
	stop()


func start() -> void:
	if _is_offline():
		_step = Step.CHOOSING
		_choose()


func stop() -> void:
	if is_searching():
		_step = Step.IDLE
		_patience.stop()
		stopped.emit()


func is_searching() -> bool:
	return _step != Step.IDLE


## Returns the entry of [method SyncedSessionLan.get_games] to try next, or an empty dictionary.
func get_next_game() -> Dictionary:
	var next := {}
	for game: Dictionary in SyncedSession.lan.get_games():
		var is_open: bool = game.joinable and game.url not in _failed and _rank(game.url) != _own_rank
		if is_open and (next.is_empty() or _rank(game.url) < _rank(next.url)):
			next = game
	return next


## Orders games alike for everyone, by certificate and port. A device may have several addresses.
func _rank(url: String) -> String:
	return url.get_slice("#", 1) + url.get_slice("#", 0).rsplit(":", true, 1)[-1]


func _is_offline() -> bool:
	return SyncedSession.get_state() == SyncedSession.STATE_OFFLINE


func _choose() -> void:
	if _step != Step.CHOOSING:
		return
	if not _is_offline():  # A script has started a session.
		stop()
		return
	var game := get_next_game()
	_step = Step.JOINING if game else Step.HOSTING
	if game:
		_url = game.url
		join_requested.emit(_url)
	else:
		_own_rank = ""
		host_requested.emit()
	if _is_offline():
		stop()


## Of two lone hosts, the later in the order moves, or each would leave for the other.
func _meet_others(has_waited := false) -> void:
	if _step != Step.HOSTING or not SyncedSession.is_joined() or _own_rank.is_empty():
		return
	var game := get_next_game()
	if SyncedSession.get_players().size() > 1:
		stop()
	elif game.is_empty():
		_patience.stop()
	elif has_waited or _rank(game.url) < _own_rank:
		_patience.stop()
		_step = Step.CHOOSING
		SyncedSession.leave()
	elif _patience.is_stopped():
		_patience.start(PATIENCE_SEC)


func _on_joined() -> void:
	if _step == Step.JOINING:
		stop()
	elif SyncedSession.is_hosting():
		_own_rank = _rank(SyncedSession.get_invite_url())
	_meet_others()


func _on_ended(error_code: String) -> void:
	if _step == Step.JOINING and error_code:
		_failed.append(_url)
		_step = Step.CHOOSING
	# A banned player should get to read the reason.
	if _step == Step.CHOOSING and error_code != "banned":
		_choose.call_deferred()
	else:
		stop()


func _on_games_changed() -> void:
	var listed := Array(SyncedSession.lan.get_games()).map(func(game: Dictionary) -> String: return game.url)
	_failed = _failed.filter(func(url: String) -> bool: return url in listed)
	if not SyncedSession.is_hosting() and _own_rank not in listed.map(_rank):
		_own_rank = ""  # Another instance on this device may take the port.
	_meet_others()
