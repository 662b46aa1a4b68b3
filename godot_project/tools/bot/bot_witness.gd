class_name BotWitness
extends Node
## Notes what a bot's game receives, for its report.

const AUDIBLE_LEVEL := 0.1

var _bot: Bot
var _winner := ""
var _tennis_points: Array[int] = []
## Each mug's changes of owner as [from, to], in the order in which this player saw them.
var _ownership: Dictionary[String, Array] = {}
## For each ball of a player who has left: its last position, and its path since then in meters.
var _last_at: Dictionary[Throwable, Vector3] = {}
var _meters: Dictionary[Throwable, float] = {}
var _colors: Dictionary[int, Color] = {}


func _init(bot: Bot) -> void:
	_bot = bot


func _ready() -> void:
	SyncedSession.player_left.connect(_on_player_left)
	SyncedSession.session_left.connect(set_process.bind(false))
	SyncedSession.session_failed.connect(set_process.bind(false).unbind(2))
	_bot.world.table_tennis.point_won.connect(func(side: int) -> void: _tennis_points.append(side))
	for mug: Throwable in _bot.world.get_node(^"Mugs").get_children():
		mug.synced.ownership_changed.connect(func(from: int, to: int) -> void: _ownership.get_or_add(str(mug.name), []).append([from, to]))


func _process(_delta: float) -> void:
	var table := _bot.world.card_table
	for seat in table.seats:
		if not seat.synced.is_owner() and (seat.count > 0 or not seat.cards.is_empty()):
			_bot.count("hands_hidden" if seat.cards.is_empty() else "hands_seen")
	if table.winner != CardTable.NONE and _winner.is_empty():
		_winner = table.seats[table.winner].player_name()
	for avatar in _bot.avatars():
		_colors[avatar.player_id] = avatar.color
		if avatar.is_local():
			continue
		if avatar.voice.get_level() > AUDIBLE_LEVEL:
			_bot.count("voice_frames")
	for ball in _last_at:
		if is_instance_valid(ball):
			_meters[ball] += ball.global_position.distance_to(_last_at[ball])
			_last_at[ball] = ball.global_position


## Returns what is still changing, or an empty string.
func unrest() -> String:
	for node in _synced_nodes():
		if node.is_pending():
			return "%s has changes that are not confirmed" % node.get_path()
	for thing: Throwable in get_tree().get_nodes_in_group(Throwable.GROUP):
		if thing.synced.get_owner_id() != 0:
			return "%s still belongs to player %d" % [thing.name, thing.synced.get_owner_id()]
	return "" if _bot.world.whiteboard.is_settled() else "a stroke is not confirmed"


func report() -> Dictionary:
	var tree := {}
	for node in _synced_nodes():
		tree[str(node.get_synced_id())] = _describe(node)
	return {
		room = SyncedSession.get_room_code(),
		winner = _winner,
		tennis_points = _tennis_points,
		tennis_score = [_bot.world.table_tennis.score.x, _bot.world.table_tennis.score.y],
		digest = str(SyncedSession.debug.get_digest()),
		strokes = _bot.world.whiteboard.strokes.size(),
		fallen_crates = _bot.world.tower.fallen(),
		score = _bot.world.score_board.fallen,
		flown_on_meters = 0.0 if _meters.is_empty() else _meters.values().max(),
		ownership_changes = _ownership,
		stats = SyncedSession.debug.get_stats(),
		tree = tree,
	}


func _synced_nodes() -> Array[Node]:
	return get_tree().root.find_children("*", "SyncedNode", true, false)


func _describe(node: SyncedNode) -> String:
	var parts := PackedStringArray([str(node.get_root().get_path()), "owner %d" % node.get_owner_id()])
	for property in node.confirmed_properties + node.live_properties:
		parts.append("%s %s" % [property, var_to_str(node.get_root().get(property))])
	return ", ".join(parts)


func _on_player_left(player_id: int) -> void:
	for thing: Throwable in get_tree().get_nodes_in_group(Throwable.GROUP):
		if thing is Ball and thing.color == _colors.get(player_id):
			_last_at[thing] = thing.global_position
			_meters[thing] = 0.0
