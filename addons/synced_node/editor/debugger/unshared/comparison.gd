@tool
extends RefCounted
## Asks the running games for surveys, and finds their differences. The tabs of all instances share
## one comparison.

const Finding := preload("finding.gd")
const Survey := preload("../../../debugger/survey/survey.gd")
const FRAME_BUDGET_USEC := 10_000
const PAUSE_MSEC := 1000
const FINDINGS_MAX := 5000

## The sessions of the debugger that take part, by id.
var _sessions: Dictionary[int, EditorDebuggerSession] = {}
## The number of the latest request. Answers to earlier ones are dropped.
var _number := 0
var _due_msec := 0
## The surveys of the current round by session, each with its [code]nodes[/code] by key.
var _games: Dictionary[int, Dictionary] = {}
## The keys that remain to be compared, once for each game that has them.
var _keys: Array[String] = []
var _found: Dictionary[String, Finding] = {}
var _findings: Dictionary[String, Finding] = {}
var _rounds := 0
var _is_complete := true


## Does one frame's work. With fewer than two [param sessions], the findings stay as they are.
func advance(sessions: Dictionary[int, EditorDebuggerSession]) -> void:
	if sessions != _sessions:
		_request(0)
		_sessions = sessions
	if _sessions.size() < 2:
		return
	if _games.is_empty() and Time.get_ticks_msec() >= _due_msec:
		_number += 1
		_request(_number)
	elif _games and _games.values().all(func(game: Dictionary) -> bool: return game.has("total")):
		_compare_some()


func add(session: int, message: Dictionary) -> void:
	if session not in _games or message.number != _number:
		return
	for row: Dictionary in message.rows:
		_games[session].nodes[row.key] = row
		_keys.append(row.key)
	_games[session].received += message.rows.size()
	_games[session].merge(message)
	# Godot drops messages while its queue is full, which would look like missing nodes.
	if message.has("total") and message.total != _games[session].received:
		_request(0)


func clear() -> void:
	_findings = {}
	_rounds = 0


func get_findings() -> Array:
	return _findings.values().filter(func(finding: Finding) -> bool: return finding.is_lasting)


func has_result() -> bool:
	return _rounds >= 2


## Returns the number of nodes that the games have described in the current round.
func count_received() -> int:
	return _games.values().reduce(func(most: int, game: Dictionary) -> int: return maxi(most, game.received), 0)


func is_running() -> bool:
	return _sessions.size() >= 2


## Returns false if there were too many nodes or findings.
func is_complete() -> bool:
	return _is_complete


## Starts a round, or cancels it if [param number] is 0.
func _request(number: int) -> void:
	for id in _sessions:
		if _sessions[id].is_active() and (number > 0 or id in _games):
			_sessions[id].send_message("synced_node:survey", [number])
	_games = {}
	_keys = []
	_found = {}
	for id: int in _sessions if number > 0 else {}:
		_games[id] = {nodes = {}, received = 0}


func _compare_some() -> void:
	var deadline := Time.get_ticks_usec() + FRAME_BUDGET_USEC
	while _keys and Time.get_ticks_usec() < deadline:
		_compare(_keys.pop_back())
	if _keys.is_empty():
		_is_complete = _found.size() < FINDINGS_MAX and _games.values().all(func(game: Dictionary) -> bool: return game.is_complete)
		_findings = _found
		_games = {}
		_rounds += 1
		_due_msec = Time.get_ticks_msec() + PAUSE_MSEC


func _compare(key: String) -> void:
	var rows := {}
	for game: Dictionary in _games.values():
		if _is_compared(game, key):
			rows[game.player] = game.nodes[key]
	if rows.is_empty():
		return
	var first: Dictionary = rows.values()[0]
	# A game without the parent is in another level, or has a finding further up.
	var presence := {}
	for game: Dictionary in _games.values():
		if key in game.nodes or (game.is_complete and _is_compared(game, first.parent)):
			presence[game.player] = key in game.nodes
	if false in presence.values():
		_keep(Finding.new(first, "", presence))
	var properties := {}
	for row: Dictionary in rows.values():
		if row.state != first.state:
			properties.merge(first.state.merged(row.state))
	for property: String in properties:
		_compare_property(rows, property)


func _is_compared(game: Dictionary, key: String) -> bool:
	return key in game.nodes and game.nodes[key].scope != Survey.Scope.LOCAL


func _compare_property(rows: Dictionary, property: String) -> void:
	var values := {}
	for player: String in rows:
		var row: Dictionary = rows[player]
		# Games may cover different parts of a value, such as while only one knows that it is held.
		if property not in row.state and (":" in property or Finding.is_any_part_covered(property, row)):
			return
		values[player] = row.state[property] if property in row.state else ClassDB.class_get_property_default_value(row.type, property)
	if not values.values().all(Finding.are_equal.bind(values.values()[0])):
		_keep(Finding.new(rows.values()[0], property, values))


func _keep(finding: Finding) -> void:
	var key := finding.get_key()
	if key in _findings:
		finding.follow(_findings[key].values)
	if _found.size() < FINDINGS_MAX:
		_found[key] = finding
