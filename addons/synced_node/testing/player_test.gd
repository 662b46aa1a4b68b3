extends Node
## The base class for multiplayer tests. Override [method _test], which runs in every player's game.
## See docs/testing.md.
##
## The runner's options precede the paths of the tests: [code]--players=2[/code],
## [code]--timeout=60[/code] in seconds, [code]--fps=72[/code], and [code]--server=PATH[/code], which
## starts the program [code]synced[/code] at that path for each test. That server has the project's
## scene rules, unless you add [code]--no-scene-rules[/code], and a public server's quotas, which all
## players share as if they had one address. [code]SYNCED_[/code] variables change its settings. The
## options [code]--round-trip[/code], [code]--jitter[/code], [code]--stall[/code], [code]--loss[/code],
## [code]--bandwidth[/code], [code]--outage[/code] and [code]--outage-interval[/code] take the
## values of [method SyncedSessionDebug.set_network_conditions]. If you start Godot through a
## wrapper script, name it in the environment variable [code]GODOT[/code].
##
## [code]--seed=N[/code] runs all games and the server in lockstep on virtual time, so that a run
## repeats exactly on one machine. The seed decides the losses and the jitter, when each game's
## frames begin, and the results of [method @GlobalScope.randi]. Use those to choose the moment of a
## [method crash]. [code]--seeds=N[/code] tries N seeds, from that seed or from 1, until one fails.
## [code]--hitches[/code] adds frames of 50 to 300 ms and periods at half the frame rate.
## [code]--sleeps[/code] suspends each game that does not host for up to 4 s, about every 20 s. The
## frame rate is [member Engine.max_fps], or else 72. A long frame has the right number of physics
## ticks, but its [code]delta[/code] can be up to half too short, and a timer that ignores the time
## scale counts it as a usual frame. The timeout counts virtual time, and also limits the real time
## of each frame. Without a seed, these options use 1. The printed trace is a hash of the run's
## network traffic.
##
## In lockstep, each run begins with an empty [code]user://[/code], and no other server can be reached.
## Session time repeats too. Threads, audio, Godot's own sockets and a [RandomNumberGenerator] without
## a seed do not. Call [method stall] instead of [method OS.delay_msec].
## Jolt repeats a pile of bodies only on one thread. Set [code]threading/worker_pool/max_threads[/code]
## to 1 in an [code]override.cfg[/code] for your tests.

const _Errors := preload("res://addons/synced_node/testing/errors.gd")
const _Verdict := preload("res://addons/synced_node/testing/verdict.gd")

## How long a game keeps running after it has announced a sleep. Android leaves it longer.
const _ANNOUNCEMENT_MSEC := 300

## This player's number, starting at 1. Player 1 hosts.
var player := OS.get_environment("SYNCED_TEST_PLAYER").to_int()
## The number of players in the test.
var players := OS.get_environment("SYNCED_TEST_PLAYERS").to_int()
## A free port for the session.
var port := OS.get_environment("SYNCED_TEST_PORT").to_int()
## The invite URL of the runner's dedicated server, or an empty string without
## [code]--server[/code]. It also replaces the project's server for rooms.
var server_url := OS.get_environment("SYNCED_TEST_SERVER")
## The current scene.
var scene: Node:
	get: return get_tree().current_scene

## Null in real time.
var _lockstep: RefCounted = SyncedSession._get_lockstep()
var _meetings := 0
## The conditions that [method until] is waiting for.
var _pending: Array[String] = []


func _ready() -> void:
	if OS.get_environment("SYNCED_TEST_RESTARTED"):
		_meetings = _Verdict.count_meetings(player)
		await _test_after_restart()
	else:
		await _test()
	for what in _pending:
		check("%s: the test ended before this check. Write `await` before until()." % what, false)
	await meet()
	await _leave()
	for text in _Errors.missing():
		check("the expected error \"%s\" was not printed" % text, false)
	_Verdict.record_completion()
	get_tree().quit()


## Override this with the steps of the test.
func _test() -> void:
	check("the test script has no _test() method: add one", false)


## Override this with the steps that follow [method crash] in the restarted game. They usually
## begin with [method open]. The player's [method meet] calls continue where they have stopped.
func _test_after_restart() -> void:
	check("the test script has no _test_after_restart() method: add one", false)


## Opens a scene, and waits until all players are in the same session. Starts the session if the
## scene does not. If [param in_session] is false, only opens the scene. Use that for a menu in
## which players host or join a session themselves.
func open(path: String, in_session := true) -> void:
	if in_session:
		await _until_here("opened", player - 1)
	get_tree().change_scene_to_file(path)
	await get_tree().scene_changed
	if not in_session:
		return
	if SyncedSession.get_state() == SyncedSession.STATE_OFFLINE:
		if server_url:
			SyncedSession.connect_to_server(server_url)
		else:
			SyncedSession.quick_start({"port": port})
	await until("joined", SyncedSession.is_joined)
	_Verdict.record("opened")
	await until("all players have joined", func() -> bool: return SyncedSession.get_players().size() == players)


## Waits until all players have reached this line, except those who have crashed for good.
func meet() -> void:
	_meetings += 1
	_Verdict.record(_Verdict.MEETING % _meetings)
	for other in range(1, players + 1):
		await _until_here(_Verdict.MEETING % _meetings, other)


## Like [method meet], and returns the [param value] that player [param who] has passed. It travels
## outside the session, and cannot contain objects.
func value_of(who: int, value: Variant) -> Variant:
	var path := _Verdict.get_file("value %d" % _meetings, who)
	if player == who:
		var file := FileAccess.open(path, FileAccess.WRITE)
		file.store_var(value)
		file.close()
	await meet()
	if not FileAccess.file_exists(path):
		check("player %d has passed a value to value_of()" % who, false)
		return null
	return FileAccess.open(path, FileAccess.READ).get_var()


## Blocks the current frame for [param seconds], as a slow script does. The network keeps running.
## Unlike [method OS.delay_msec], this also works on virtual time.
func stall(seconds: float) -> void:
	(_lockstep if _lockstep else OS as Object).delay_msec(maxi(ceili(seconds * 1000.0), 0))


## Stops this player's whole process for [param seconds], as a headset does when it sleeps. If
## [param announced], the game first gets [constant Node.NOTIFICATION_APPLICATION_PAUSED]. Windows
## cannot stop a process, so there it only blocks the main thread and cuts a guest's network.
func sleep(seconds: float, announced := true) -> void:
	# The caller may be a signal handler, within which no system pauses a game.
	await get_tree().process_frame
	if _lockstep:
		_lockstep.sleep_msec(maxi(ceili(seconds * 1000.0), 0), announced)
	else:
		_sleep_in_real_time(seconds, announced)
	await get_tree().process_frame


## Kills this player's game without notice. If [param restarts], the runner starts it again with the
## same identity, and it runs [method _test_after_restart].
func crash(restarts := false) -> void:
	_Verdict.record_crash(restarts)
	OS.kill(OS.get_process_id())


## Kills the server of [code]--server[/code] once all players have reached this line, and returns
## when it runs again with the rooms that it has saved. The games then reconnect by themselves, and
## emit [signal SyncedSession.session_resumed].
func restart_server() -> void:
	if server_url.is_empty():
		check("restart_server() needs the runner's option --server=PATH", false)
	var restarts := _Verdict.count_server_restarts()
	await meet()
	_Verdict.request_server_restart(restarts + 1)
	while _Verdict.count_server_restarts() == restarts:
		await get_tree().process_frame


## From now on, allows this game to print errors that contain [param text]. The test fails if no such
## error or warning follows before its end.
func expect_error(text: String) -> void:
	if text.is_empty():
		check("expect_error() needs a part of the error's message", false)
	_Errors.expect(text)


## Waits until [param condition] returns true. The test fails after [param seconds].
func until(what: String, condition: Callable, seconds := 10.0) -> void:
	var deadline := SyncedSession._get_ticks_usec() + seconds * 1e6
	_pending.append(what)
	while not condition.call() and SyncedSession._get_ticks_usec() < deadline:
		await get_tree().process_frame
	_pending.erase(what)
	check(what, condition.call())


## Fails the test if [param holds] is false. The runner then stops all players.
func check(what: String, holds: bool) -> void:
	print("player %d: %s %s" % [player, "ok  " if holds else "FAIL", what])
	if not holds:
		_Verdict.record_failure()


func _sleep_in_real_time(seconds: float, announced: bool) -> void:
	if announced:
		get_tree().root.propagate_notification(NOTIFICATION_APPLICATION_PAUSED)
		OS.delay_msec(_ANNOUNCEMENT_MSEC)
	if OS.has_feature("windows"):
		SyncedSession.debug.simulate_outage(ceili(seconds * 1000.0))
		stall(seconds)
	else:
		OS.execute("sh", ["-c", "kill -STOP {0}; sleep {1}; kill -CONT {0}".format([OS.get_process_id(), seconds])])
	if announced:
		get_tree().root.propagate_notification(NOTIFICATION_APPLICATION_RESUMED)


## The host leaves last, so that no client loses its session.
func _leave() -> void:
	for later in range(player + 1, players + 1):
		await _until_here("left", later)
	if SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		SyncedSession.leave()
		await SyncedSession.session_left
	_Verdict.record("left")


func _until_here(place: String, who: int) -> void:
	while who > 0 and not _Verdict.has_recorded(place, who) and not _Verdict.has_crashed(who):
		await get_tree().process_frame
