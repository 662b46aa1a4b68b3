@tool
extends RefCounted
## Asks the running games for surveys, and finds their differences. The tabs of all instances share
## one comparison.

const DoubleChanges := preload("double_changes.gd")
const Finding := preload("finding.gd")
const LateJoiner := preload("late_joiner.gd")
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
## The surveys of the last complete round.
var _earlier: Dictionary[int, Dictionary] = {}
## The row of each node that has been surveyed, by its path.
var _paths := {}
## The keys that remain to be compared, once for each game that has them.
var _keys: Array[String] = []
var _found: Dictionary[String, Finding] = {}
var _findings: Dictionary[String, Finding] = {}
## The findings whose nodes have left every game, such as a bullet's, by their lasting keys.
var _departed: Dictionary[String, Finding] = {}
var _double_changes := DoubleChanges.new()
var _late_joiner := LateJoiner.new()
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
	var earlier: Dictionary = _earlier.get(session, {}).get("nodes", {})
	for row: Dictionary in message.rows:
		_double_changes.add_row(message.player, row, earlier.get(row.key, {}), _rounds)
		if row.get("covered") and _paths.size() < Survey.NODES_MAX:
			_paths[row.path] = row
		_games[session].nodes[row.key] = row
		_keys.append(row.key)
	_games[session].received += message.rows.size()
	_games[session].merge(message)
	# Godot drops messages while its queue is full, which would look like missing nodes.
	if message.has("total") and message.total != _games[session].received:
		_request(0)


## Takes the entries of a game's timeline.
func add_timeline(entries: Array) -> void:
	for entry: Array in entries:
		_double_changes.add_entry(entry, _paths)


## Starts a game that joins now. Returns what has happened.
func add_late_joiner() -> String:
	if _sessions.size() >= LateJoiner.INSTANCES_MAX:
		return "The debugger takes at most %d instances. Close one first." % LateJoiner.INSTANCES_MAX
	var guests := _earlier.values().filter(func(game: Dictionary) -> bool: return not game.is_host)
	return _late_joiner.start(guests[-1].arguments if guests else PackedStringArray())


func stop_late_joiners() -> void:
	_late_joiner.stop()


func count_late_joiners() -> int:
	return _late_joiner.count()


func clear() -> void:
	_findings = {}
	_departed = {}
	_earlier = {}
	_paths = {}
	_double_changes = DoubleChanges.new()
	_rounds = 0


## Returns the findings by their lasting keys. The instances of a scene need the same change, so one
## stands for all.
func get_findings() -> Dictionary[String, Finding]:
	var findings := _double_changes.get_findings().duplicate()
	for finding: Finding in _findings.values():
		var key := finding.get_key()
		# A value that follows from others would hide the fact that it differs.
		if finding.is_lasting and (key not in findings or findings[key].is_derived):
			findings[key] = finding
	var grouped: Dictionary[String, Finding] = {}
	for finding: Finding in findings.values():
		var key := finding.get_lasting_key()
		if key not in grouped or finding.get_key() < grouped[key].get_key():
			grouped[key] = finding
	grouped.merge(_departed)
	return grouped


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
			_sessions[id].send_message("synced_node:survey" if number > 0 else "synced_node:cancel_survey", [_number])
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
		_keep_departed()
		_findings = _found
		_double_changes.end_round(_rounds)
		for game: Dictionary in _games.values().filter(_is_late):
			_double_changes.acquit(game.nodes)
		_earlier = _games
		_games = {}
		_rounds += 1
		_due_msec = Time.get_ticks_msec() + PAUSE_MSEC


## The author reads the list after playing, when enemies, bullets and earlier levels are gone.
func _keep_departed() -> void:
	for finding: Finding in _findings.values():
		if finding.is_lasting and _departed.size() < FINDINGS_MAX and not _is_in_any_game(finding.node.key):
			_departed[finding.get_lasting_key()] = finding


func _is_in_any_game(key: String) -> bool:
	for session in _games:
		if key in _games[session].nodes:
			return true
	return false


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
		_keep(Finding.new(first, "", presence, Finding.Kind.REMOVED if first.is_authored else Finding.Kind.ADDED))
	for property: String in first.get("own_player", {}):
		_keep(Finding.new(first, property, {rows.keys()[0]: first.own_player[property]}, Finding.Kind.ONE_PLAYER))
	var properties := {}
	for row: Dictionary in rows.values():
		if row.state != first.state:
			properties.merge(first.state.merged(row.state))
	# Nodes without a name are matched by their number, and may have nothing to do with each other.
	if "@" in key:
		if properties and not first.is_authored and "@" not in first.parent and false not in presence.values():
			_keep(Finding.new(first, "", presence, Finding.Kind.ADDED))
		return
	for property: String in properties:
		_compare_property(rows, property)


func _is_compared(game: Dictionary, key: String) -> bool:
	return key in game.nodes and game.nodes[key].scope != Survey.Scope.LOCAL


func _is_late(game: Dictionary) -> bool:
	return _late_joiner.has(game.process_id)


func _compare_property(rows: Dictionary, property: String) -> void:
	var values := {}
	for player: String in rows:
		var row: Dictionary = rows[player]
		# Games may cover different parts of a value, such as while only one knows that it is held.
		if property not in row.state and (":" in property or Finding.is_any_part_covered(property, row)):
			return
		values[player] = row.state[property] if property in row.state else ClassDB.class_get_property_default_value(row.type, property)
	if _are_all_equal(values):
		return
	var early := values.duplicate()
	for game: Dictionary in _games.values().filter(_is_late):
		early.erase(game.player)
	var kind := Finding.Kind.LATE if early.size() > 1 and _are_all_equal(early) else Finding.Kind.UNSHARED
	_keep(Finding.new(rows.values()[0], property, values, kind))


func _are_all_equal(values: Dictionary) -> bool:
	return values.values().all(Finding.are_equal.bind(values.values()[0]))


func _keep(finding: Finding) -> void:
	var key := finding.get_key()
	if key in _findings:
		finding.follow(_findings[key].values)
	if _found.size() < FINDINGS_MAX:
		_found[key] = finding
