class_name Bot
extends Node
## An automated player for scripts/demo. It enters through the lobby, plays with the other bots,
## waits until everything is at rest, and writes a report.
##
## It is bot [code]--number N[/code] of [code]--players N[/code], and writes to [code]--report FILE[/code].
## It joins the room [code]--join CODE[/code], or creates one on the [code]--server[/code]. With
## [code]--port N[/code] instead, bot 1 hosts on this machine, and the others join it. With
## [code]--leaves[/code], it leaves in mid-throw. With [code]--bot 0[/code], it only watches.
## With [code]--carrier[/code], the port is that of an ENet peer, which carries the session.

enum Stage { ARRIVED, HAS_MINGLED, AT_TABLE, HAS_PLAYED, AT_TENNIS, AT_TOWER, RESTING, REPORTED }

const ScreenLog := preload("../film/screen_log.gd")
const BEACON_SEC := 0.1
const STILL_SEC := 1.5
const REST_TIMEOUT_SEC := 90.0
const STUCK_SEC := 120.0

var number := Arguments.value("--number", "1").to_int()
var players := Arguments.value("--players", "1").to_int()
var counts: Dictionary[String, int] = {}
var body: BotBody
var world: World:
	get:
		return _main.player.world

var _stage := Stage.ARRIVED
## The stage that each of the other bots has announced.
var _stages: Dictionary[int, int] = {}
var _next_beacon_msec := 0.0
var _witness := BotWitness.new(self)

@onready var _main: Main = get_parent()


func _ready() -> void:
	seed(Arguments.value("--seed", "1").to_int())
	SyncedSession.session_failed.connect(_on_session_failed)
	SyncedSession.message_received.connect(func(sender: int, bytes: PackedByteArray, _channel: int) -> void: _stages[sender] = bytes[0])
	SyncedSession.player_left.connect(_on_player_left)
	add_child(_witness)
	await _enter()
	body = BotBody.new(self, _main.player)
	add_child(body)
	if OS.get_environment(ScreenLog.VARIABLE):
		add_child(ScreenLog.new(self))
	var seconds := Arguments.value("--bot").to_float()
	if seconds > 0.0:
		await _play(seconds)
	if Arguments.has("--leaves"):
		say("leaves while its ball is in flight")
		_quit(0)
		return
	body.set_process(false)
	await meet(Stage.RESTING)
	var problem := await _await_rest()
	_write_report(problem)
	# Leaving earlier would remove an avatar, and change the others' reports.
	await meet(Stage.REPORTED)
	if Arguments.has("--port") and number == 1:
		# The session ends with its host.
		await until(func() -> bool: return SyncedSession.get_players().size() == 1)
	_quit(0 if problem.is_empty() else 1)


func _process(_delta: float) -> void:
	if SyncedSession.get_state() == SyncedSession.STATE_JOINED and Time.get_ticks_msec() >= _next_beacon_msec:
		_next_beacon_msec = Time.get_ticks_msec() + BEACON_SEC * 1000.0
		SyncedSession.send_message([_stage])


## Waits until all bots have reached [param stage].
func meet(stage: Stage) -> void:
	_stage = stage
	await until(func() -> bool: return _stages.values().filter(func(other: int) -> bool: return other >= stage).size() >= players - 1)


## Waits until [param condition] is true. Ends the game with an error if that takes too long.
func until(condition: Callable) -> void:
	var callers := get_stack()
	var end_msec := Time.get_ticks_msec() + STUCK_SEC * 1000.0
	while not condition.call():
		if Time.get_ticks_msec() > end_msec:
			printerr("stuck in %s with the statistics %s" % [callers, SyncedSession.debug.get_stats()])
			get_tree().quit(1)
		await get_tree().process_frame


## Unlike a timer, this does not slow down with the frame rate on a busy machine.
func wait(seconds: float) -> void:
	var end_msec := Time.get_ticks_msec() + seconds * 1000.0
	while Time.get_ticks_msec() < end_msec:
		await get_tree().process_frame


func count(action: String) -> void:
	counts[action] = counts.get(action, 0) + 1


func say(text: String) -> void:
	print("%s: %s" % [SyncedSession.player_name, text])


func avatars() -> Array[SyncedAvatar.Body]:
	return _main.player.avatars.get_avatars()


func _enter() -> void:
	if Arguments.has("--port"):
		await _enter_directly(Arguments.value("--port").to_int())
	else:
		await _enter_by_lobby()
	await until(func() -> bool: return SyncedSession.is_joined() and _main.player.avatar != null)
	say("is in the room %s" % SyncedSession.get_room_code())


func _enter_directly(port: int) -> void:
	# The lobby would search the local network.
	_main.menu.lobby.free()
	_main.menu.lobby = null
	await get_tree().process_frame
	if Arguments.has("--carrier"):
		_enter_over_carrier(port)
	elif number == 1:
		SyncedSession.host({port = port, mods = Menu.MODS})
	else:
		SyncedSession.connect_to_server("synced://127.0.0.1:%d" % port)


func _enter_over_carrier(port: int) -> void:
	# By name, because the tests' build of Godot for Windows has no ENet.
	var peer: Variant = ClassDB.instantiate(&"ENetMultiplayerPeer")
	if number == 1:
		peer.set_bind_ip("127.0.0.1")
		peer.create_server(port)
		SyncedSession.host({carrier = peer, mods = Menu.MODS})
	else:
		peer.create_client("127.0.0.1", port)
		SyncedSession.connect_to_server("", {carrier = peer, allow_unverified = true})
	var connection: Variant = peer.host
	peer.peer_connected.connect(func(_id: int) -> void:
		for remote: Variant in connection.get_peers():
			remote.throttle_configure(5000, 2, 0)
			remote.set_timeout(32, 30_000, 30_000))


func _enter_by_lobby() -> void:
	var lobby := _main.menu.lobby
	await get_tree().process_frame
	# The relay that loses packets carries one connection at a time, so the room list comes first.
	await until(func() -> bool: return not lobby.get_node("%Refresh").disabled)
	if Arguments.has("--join"):
		lobby.get_node("%Code").text = Arguments.value("--join")
		lobby.get_node("%Enter").pressed.emit()
	else:
		lobby.get_node("%Create").pressed.emit()


func _play(seconds: float) -> void:
	var games := BotGames.new(self)
	await meet(Stage.ARRIVED)
	await games.mingle(seconds)
	await games.pass_a_mug()
	await games.play_cards()
	await games.play_table_tennis()
	await games.throw_at_tower()


## Returns why the room did not come to rest, or an empty string if it did.
func _await_rest() -> String:
	var problem := ""
	var still_sec := 0.0
	for _step in int(REST_TIMEOUT_SEC / BEACON_SEC):
		var digest := SyncedSession.debug.get_digest()
		await wait(BEACON_SEC)
		problem = _witness.unrest() if digest == SyncedSession.debug.get_digest() else "the digest is still changing"
		still_sec = still_sec + BEACON_SEC if problem.is_empty() else 0.0
		if still_sec >= STILL_SEC:
			break
	return problem


func _write_report(problem: String) -> void:
	var report := _witness.report().merged({is_at_rest = problem.is_empty(), problem = problem, actions = counts})
	FileAccess.open(Arguments.value("--report", "user://report.json"), FileAccess.WRITE).store_string(JSON.stringify(report, "  "))


## A bot that rests leaves only after its report, but its last announcement may not have been sent.
func _on_player_left(player_id: int) -> void:
	if _stages.get(player_id) == Stage.RESTING:
		_stages[player_id] = Stage.REPORTED


func _on_session_failed(_code: String, message: String) -> void:
	printerr("no session: %s" % message)
	_quit(1)


func _quit(exit_code: int) -> void:
	SyncedSession.leave()
	await until(func() -> bool: return SyncedSession.get_state() == SyncedSession.STATE_OFFLINE)
	await Sounds.silence()
	get_tree().quit(exit_code)
