@tool
extends VBoxContainer
## The players of the room, and the quality of their connections.

const Style := preload("style.gd")
const Table := preload("table.gd")
enum Column { PLAYER, ROLE, ROUND_TRIP, LOSS_UP, LOSS_DOWN, LOSS_HERE, DELAY, JITTER }
const OWN := " It is known for the instances that are attached to this editor."
const LAYOUT: Array[Array] = [
	["Player", -1, HORIZONTAL_ALIGNMENT_LEFT, "The overlay tints a player's nodes in this color."],
	["Role", 150, HORIZONTAL_ALIGNMENT_LEFT, ""],
	["Round Trip", 110, HORIZONTAL_ALIGNMENT_RIGHT, "Between the player and the server." + OWN],
	["Loss Up", 100, HORIZONTAL_ALIGNMENT_RIGHT, "From the player to the server." + OWN],
	["Loss Down", 100, HORIZONTAL_ALIGNMENT_RIGHT, "From the server to the player, while it receives live data." + OWN],
	["Loss to Here", 110, HORIZONTAL_ALIGNMENT_RIGHT, "From the player to this game. It is known while the player's trackers arrive in full detail."],
	["Playout Delay", 120, HORIZONTAL_ALIGNMENT_RIGHT, "How far in the past this game shows the player's motion."],
	["Jitter", 90, HORIZONTAL_ALIGNMENT_RIGHT, "How much later than usual the player's slowest live data arrives here."],
]
## The keys of a player's age, in the order of their columns.
const AGE_KEYS: Array[String] = ["age", "interval", "uplink", "server", "downlink", "buffer", "display", "prediction"]
const AGE_LAYOUT: Array[Array] = [
	["Player", -1, HORIZONTAL_ALIGNMENT_LEFT, ""],
	["Age", 90, HORIZONTAL_ALIGNMENT_RIGHT, "How much older than the present the player's displayed trackers are. It is the sum of the other columns."],
	["Interval", 90, HORIZONTAL_ALIGNMENT_RIGHT, "The wait for the next update. It is highlighted while a shortage of bandwidth lowers the rate."],
	["Uplink", 90, HORIZONTAL_ALIGNMENT_RIGHT, "From the player to the server."],
	["Server", 90, HORIZONTAL_ALIGNMENT_RIGHT, "The wait in the server."],
	["Downlink", 100, HORIZONTAL_ALIGNMENT_RIGHT, "From the server to this game."],
	["Jitter Buffer", 110, HORIZONTAL_ALIGNMENT_RIGHT, "The rest of the playout delay, which covers late packets. It is highlighted while updates arrive too late."],
	["Display", 100, HORIZONTAL_ALIGNMENT_RIGHT, "From the frame until the headset shows it. Only OpenXR reports this."],
	["Prediction", 110, HORIZONTAL_ALIGNMENT_RIGHT, "The time that prediction makes up for, at most SyncedSession.max_prediction_msec."],
]

var _table := Table.new(LAYOUT)
var _ages := Table.new(AGE_LAYOUT)
var _note := Style.note()
var _names: Dictionary[int, String]
var _sample := {}
## The samples that other instances have taken of their own connections, by player.
var _reports: Dictionary[int, Dictionary] = {}


func _init(names: Dictionary[int, String] = {}) -> void:
	name = "Players"
	_names = names
	add_child(_table)
	add_child(_ages)
	add_child(_note)


## [param instances] has the latest sample of each running instance, which may be empty.
func add_sample(sample: Dictionary, instances: Array) -> void:
	_sample = sample
	_reports.clear()
	for other: Dictionary in instances + [sample]:
		# A game lists its own player first.
		if other.get("room") == sample["room"] and other["players"] and _names.get(other["me"]) == other["players"][0][1]:
			_reports[other["me"]] = other


## Returns the number of players who lose many packets.
func count_lossy() -> int:
	return _sample.get("players", []).filter(_is_lossy).size()


func clear() -> void:
	_sample = {}


func refresh() -> void:
	var players: Array = _sample.get("players", []).duplicate()
	players.sort_custom(func(one: Array, other: Array) -> bool: return one[0] < other[0])
	var rows := _table.resize(players.size(), "No players yet.")
	for index in rows.size():
		_fill(rows[index], players[index])
	var moving := players.filter(func(player: Array) -> bool: return not player[5].is_empty())
	rows = _ages.resize(moving.size(), "No other player has a moving tracker.")
	for index in rows.size():
		_fill_age(rows[index], moving[index][0], moving[index][5])
	_note.visible = players.size() > 1
	_note.text = "The highest loss that any other player reports to the server is %s." % Style.percent(_sample.get("loss_others", NAN))


## The loss on the way here does not count if this game's own connection explains it.
func _is_lossy(player: Array) -> bool:
	var report: Dictionary = _reports.get(player[0], {})
	if report:
		return maxf(report["loss_up"], report["loss_down"]) >= Style.LOSS_HIGH
	var is_only_other: bool = _sample["players"].size() == 2
	return player[2] - _sample["loss_down"] >= Style.LOSS_HIGH or (is_only_other and _sample["loss_others"] >= Style.LOSS_HIGH)


## [param player] is [code][id, name, loss, playout delay, jitter, age][/code].
func _fill(row: TreeItem, player: Array) -> void:
	var id: int = player[0]
	var report: Dictionary = _reports.get(id, {})
	var roles := PackedStringArray()
	if id == _sample["host"]:
		roles.append("Host")
	if id == _sample["me"]:
		roles.append("This game")
	_table.set_player(row, Column.PLAYER, id, _names, "")
	_table.set_warning(row, Column.PLAYER, _is_lossy(player))
	row.set_text(Column.ROLE, ", ".join(roles))
	row.set_text(Column.ROUND_TRIP, Style.msec(report.get("round_trip", NAN)))
	var losses := {Column.LOSS_UP: report.get("loss_up", NAN), Column.LOSS_DOWN: report.get("loss_down", NAN), Column.LOSS_HERE: player[2]}
	for column: int in losses:
		row.set_text(column, Style.percent(losses[column]))
		_table.set_warning(row, column, losses[column] >= Style.LOSS_HIGH)
	row.set_text(Column.DELAY, Style.msec(player[3]))
	row.set_text(Column.JITTER, Style.msec(player[4]))


func _fill_age(row: TreeItem, id: int, age: Dictionary) -> void:
	_ages.set_player(row, 0, id, _names, "")
	for index in AGE_KEYS.size():
		row.set_text(1 + index, Style.msec(age[AGE_KEYS[index]]))
	_ages.set_warning(row, 1 + AGE_KEYS.find("interval"), age["is_reduced"])
	_ages.set_warning(row, 1 + AGE_KEYS.find("buffer"), age["is_late"])
