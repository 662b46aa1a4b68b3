@tool
extends RefCounted
## Finds the values that two games have changed at about the same time. Usually, one handler has run
## in both.

const Finding := preload("finding.gd")
const SourceLines := preload("source_lines.gd")
## Two writes of a synced property have the same cause if they are closer than this, in seconds.
const WRITE_GAP_MAX := 0.5
const KEPT_MAX := 5000

## The script variables that are changing, by the key of their finding. Each has its node's
## [code]row[/code], the [code]property[/code], the [code]round[/code] of the last change, and the
## values [code]before[/code] and [code]after[/code] by player.
var _changing: Dictionary[String, Dictionary] = {}
## The time and the player of each synced property's last write, by path and name.
var _writes: Dictionary[String, Array] = {}
var _findings: Dictionary[String, Finding] = {}


## Compares a node's row with the same player's [param earlier] one.
func add_row(player: String, row: Dictionary, earlier: Dictionary, round: int) -> void:
	if not row.has("state") or not earlier.has("state") or row.state == earlier.state:
		return
	for property: String in row.state:
		var is_variable: bool = property in earlier.state and property in row.variables
		if is_variable and _changing.size() < KEPT_MAX and not Finding.are_equal(row.state[property], earlier.state[property]):
			var change: Dictionary = _changing.get_or_add("%s:%s" % [row.key, property], {before = {}, after = {}})
			change.merge({row = row, property = property, round = round}, true)
			change.before.get_or_add(player, earlier.state[property])
			change.after[player] = row.state[property]


## Judges the variables that have stopped changing. A clock never does, and a flag ends as it began.
func end_round(round: int) -> void:
	for key: String in _changing.keys():
		var change := _changing[key]
		if change.round < round:
			_changing.erase(key)
			var values := {}
			for player: String in change.after:
				if not Finding.are_equal(change.before[player], change.after[player]):
					values[player] = change.after[player]
			if values.size() > 1:
				_keep(Finding.new(change.row, change.property, values, Finding.Kind.TWICE))


## Takes an entry of the timeline. [param rows] has the nodes of the last survey, by path.
func add_entry(entry: Array, rows: Dictionary) -> void:
	var path: String = entry[3].trim_prefix("/root/")
	if entry[1] != "Write" or path not in rows:
		return
	var property: String = entry[4].get_slice(" = ", 0)
	var key := "%s:%s" % [path, property]
	var last: Array = _writes.get(key, [-INF, 0, ""])
	if _writes.size() < KEPT_MAX:
		_writes[key] = [entry[0], entry[2], entry[4].get_slice(" = ", 1)]
	if last[1] != entry[2] and absf(entry[0] - last[0]) < WRITE_GAP_MAX:
		var values := {"Player %d" % last[1]: last[2], "Player %d" % entry[2]: entry[4].get_slice(" = ", 1)}
		_keep(Finding.new(rows[path], property, values, Finding.Kind.TWICE))


## Drops a finding whose value a late joiner has too. It follows from synced state.
func acquit(late_rows: Dictionary) -> void:
	for key: String in _findings.keys():
		var finding := _findings[key]
		var state: Dictionary = late_rows.get(finding.node.key, {}).get("state", {})
		if finding.property in state and finding.values.values().all(Finding.are_equal.bind(state[finding.property])):
			_findings.erase(key)


func get_findings() -> Dictionary[String, Finding]:
	return _findings


func _keep(finding: Finding) -> void:
	finding.is_lasting = true
	var earlier: Finding = _findings.get(finding.get_key())
	finding.is_derived = earlier.is_derived if earlier else SourceLines.are_setters(finding)
	if _findings.size() < KEPT_MAX:
		_findings[finding.get_key()] = finding
