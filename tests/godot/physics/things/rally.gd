extends Node3D
## Plays every game of [Court] offline and with both kinds of replication, all at once. Both players
## follow one timetable on the machine's clock. Controlled by tests/bench/src/rally.

## The speeds along the court in one round, in meters per second.
const SPEEDS: Array[float] = [5.0, 10.0, 15.0]
## Far enough that no ball approaches the hands of another game.
const SPACING := 4.0
const PREPARATION_SEC := 0.7
## The time that latency may add to each flight.
const ALLOWANCE_SEC := 0.22

## What this screen has shown of each point on each court.
var points: Array[Dictionary] = []
## The same of each strike in each [Duel].
var strikes: Array[Dictionary] = []
var is_done := false

var _courts: Array[Court] = []
var _duels: Array[Duel] = []


## [param side] is this player's end of the courts, as the sign of X.
func build(side: int) -> void:
	Engine.physics_ticks_per_second = Engine.max_fps
	var camera := Camera3D.new()
	camera.position = Vector3(side * 2.3, 1.6, 0.0)
	add_child(camera)
	for game: Court.Game in Court.Game.values():
		for court: Court in [Court.new(), SyncedCourt.new(), BuiltInCourt.new()]:
			court.name = "Court%d" % _courts.size()
			court.position.z = (game - 1) * SPACING
			court.build(game, side, 1 << _courts.size())
			_courts.append(court)
			add_child(court)
	for system in Duel.SYSTEMS:
		_duels.append(Duel.new(system, side, 1 << _courts.size() + _duels.size()))
		add_child(_duels[-1])


func host(port: int, clients: int) -> void:
	var peer := ENetMultiplayerPeer.new()
	assert(peer.create_server(port, clients) == OK)
	multiplayer.multiplayer_peer = peer


func join(port: int) -> void:
	var peer := ENetMultiplayerPeer.new()
	assert(peer.create_client("127.0.0.1", port) == OK)
	multiplayer.multiplayer_peer = peer


func take() -> void:
	propagate_call(&"take_hand")


func are_taken() -> bool:
	return _courts.all(func(court: Court) -> bool: return court.has_hand())


## Begins at the Unix time [param at], in seconds.
func play(at: float, rounds: int) -> void:
	await _until(at)
	for number in rounds * SPEEDS.size():
		var speed := SPEEDS[number % SPEEDS.size()]
		for court in _courts:
			court.prepare(number, speed)
		at += PREPARATION_SEC
		await _until(at)
		for court in _courts:
			court.serve()
		at += (Court.RETURNS + 1) * (2.0 * Court.TABLE_BASELINE / speed + ALLOWANCE_SEC)
		await _until(at)
		for court in _courts:
			points.append(court.finish())
			print(points[-1])
	await _fence(at, rounds)
	# ENet would report errors for packets to a player who has quit.
	get_tree().multiplayer_poll = false
	is_done = true


func _fence(at: float, rounds: int) -> void:
	for number in rounds * 2 * Duel.OUTCOMES.size():
		for duel in _duels:
			duel.prepare(number)
		at += PREPARATION_SEC
		await _until(at)
		for duel in _duels:
			duel.strike()
		at += Duel.STRIKE_SEC + 4.0 * ALLOWANCE_SEC
		await _until(at)
		for duel in _duels:
			strikes.append(duel.finish())
			print(strikes[-1])


func _until(unix_time: float) -> void:
	while Time.get_unix_time_from_system() < unix_time:
		await get_tree().physics_frame
