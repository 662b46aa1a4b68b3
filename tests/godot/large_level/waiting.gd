extends "res://addons/synced_node/testing/player_test.gd"
## Players enter a large level, and use its nodes before those are bound.

const CITY := "res://city.tscn"

var signals: Array[String] = []


func _test() -> void:
	SyncedSession.round_started.connect(_on_round_started)
	SyncedSession.level_ready.connect(_on_level_ready)
	await open("res://hall.tscn", false)
	await until("a game without a session gets both signals", func() -> bool:
		return signals == ["started res://hall.tscn", "ready res://hall.tscn"])
	await open("res://hall.tscn")

	# The session has none of these nodes yet.
	if player == 2:
		await _enter()
		_lamp(580).count = 7
		_lamp(581).queue_free()
		var moved := _lamp(585)
		moved.count = 2
		moved.get_node("SyncedNode").reparent_synced(_lamp(586))
		moved.count = 3
	elif player == 1:
		await until("the guest is first", func() -> bool: return SyncedSession.get_player_level(2) == CITY)
		await _enter()
	if player != 3:
		await until("the first changes are kept", func() -> bool:
			return "ready " + CITY in signals and _lamp(580).count == 7 and not _lamp(581) \
					and scene.has_node("Lamp586/Lamp585") and scene.get_node("Lamp586/Lamp585").count == 3)
	await meet()

	if player == 3:
		await _enter()
		var refusals := []
		_lamp(599).get_node("SyncedNode").write_rejected.connect(
				func(code: String, _message: String) -> void: refusals.append(code))
		_lamp(599).count = 9
		_lamp(590).count = 3
		_lamp(591).get_node("SyncedNode").call_synced("look")
		_lamp(592).free()
		await until("the forbidden write is reported", func() -> bool: return refusals == ["not_owner"])
	await until("the write precedes the call", func() -> bool: return _lamp(591).seen == 3)
	await until("all games agree", func() -> bool:
		return [0, 580, 599].map(func(index: int) -> int: return _lamp(index).count) == [1, 7, 0] \
				and not _lamp(581) and not _lamp(592) and "ready " + CITY in signals)
	check("only the first guest has started the round", signals.count("started " + CITY) == int(player == 2))
	await meet()

	if player == 1:
		SyncedSession.change_level(CITY)
	await until("the next round is ready", func() -> bool: return signals.count("ready " + CITY) == 2, 30.0)
	await until("it is set up once", func() -> bool: return _lamp(0).count == 1 and _lamp(580).count == 0)
	await meet()
	if player == 3:
		SyncedSession.leave()
		await until("leaving restores the level", func() -> bool: return _lamp(0).count == 0)
	await meet()


func _on_round_started(level: String) -> void:
	signals.append("started " + level)
	if level == CITY:
		_lamp(0).count += 1


func _on_level_ready(level: String) -> void:
	signals.append("ready " + level)
	if level == CITY:
		check("the set-up has arrived", _lamp(0).count == 1)


## Returns when the level's nodes are waiting for their turns.
func _enter() -> void:
	await open(CITY, false)
	await get_tree().process_frame
	await get_tree().process_frame
	check("the level is not ready yet", "ready " + CITY not in signals)


func _lamp(index: int) -> Node:
	return scene.get_node_or_null("Lamp%d" % index) if scene else null
