extends SceneTree
## Runs multiplayer tests, with one headless Godot process per player. Exits with code 0 if all
## tests pass.
##
##   godot --headless --script res://addons/synced_node/testing/run.gd -- [OPTION...] TEST...
##
## Options: --players=2, --timeout=60 (seconds), --fps=N, --server=PATH (of the program synced),
## --no-scene-rules (for that server), and the network conditions of each client:
## --round-trip=MSEC, --jitter=MSEC, --stall=MSEC, --loss=PERCENT, --bandwidth=KBPS,
## --outage=MSEC, --outage-interval=MSEC. See docs/testing.md.
##
## A TEST is a script that extends player_test.gd. Players use the same executable as this script,
## unless the GODOT environment variable names another.

const PLAYER := "res://addons/synced_node/testing/player.gd"
const Project := preload("res://addons/synced_node/testing/project.gd")
const SceneRules := preload("res://addons/synced_node/editor/export_scene_rules.gd")
const Server := preload("res://addons/synced_node/testing/server.gd")
const Verdict := preload("res://addons/synced_node/testing/verdict.gd")
const POLL_MSEC := 50
const INTEGER_OPTIONS := ["players", "timeout", "fps"]
const OTHER_OPTIONS := ["server", "no-scene-rules"]
## The key of SyncedSession.debug.set_network_conditions() for each network option.
const NETWORK_OPTIONS := {
	"round-trip": "round_trip_msec",
	"jitter": "jitter_msec",
	"stall": "stall_msec",
	"loss": "loss_percent",
	"bandwidth": "bandwidth_kbps",
	"outage": "outage_msec",
	"outage-interval": "outage_interval_msec",
}

var _godot := Project.godot()
var _project := ProjectSettings.globalize_path("res://")
var _options := {"players": "2", "timeout": "60"}
var _network := {}
## The file with the project's scene rules, or an empty string if no server needs them.
var _rules := ""


func _init() -> void:
	Project.skip_autoloads()


func _initialize() -> void:
	# A script error in _run() makes it return false.
	quit(0 if _run() else 1)


func _run() -> bool:
	var tests := PackedStringArray()
	for argument in OS.get_cmdline_user_args():
		if argument.begins_with("--"):
			var option := argument.get_slice("=", 0).trim_prefix("--")
			if not _set_option(option, argument.get_slice("=", 1)):
				return false
		else:
			tests.append(argument)
	if tests.is_empty() or not Project.import():
		printerr("No tests were run." if not tests.is_empty() else "Specify a test, such as res://tests/my_test.gd")
		return false
	var folder := DirAccess.create_temp("synced_rules")
	if _options.has("server") and not (_options.has("no-scene-rules") or OS.has_environment("SYNCED_SCENE_RULES_FILE")):
		_rules = folder.get_current_dir().path_join("scene_rules.json")
		if SceneRules.run([_rules]) != 0:
			printerr("No tests were run, because the scene rules cannot be exported. Mend that, or pass --no-scene-rules.")
			return false
	var failed := Array(tests).filter(func(test: String) -> bool: return not _passes(test))
	print("%d of %d tests passed" % [tests.size() - failed.size(), tests.size()])
	return failed.is_empty()


## Returns false after printing why the option or its value is invalid.
func _set_option(option: String, value: String) -> bool:
	if option in NETWORK_OPTIONS:
		if not value.is_valid_float():
			printerr("--%s needs a number without a unit, as in --%s=5." % [option, option])
			return false
		_network[NETWORK_OPTIONS[option]] = float(value)
	elif option in INTEGER_OPTIONS:
		if not value.is_valid_int() or int(value) < 1:
			printerr("--%s needs a whole number of at least 1, as in --%s=%d." % [option, option, 3 if option == "players" else 90])
			return false
		_options[option] = value
	elif option in OTHER_OPTIONS:
		_options[option] = value
	else:
		printerr("Unknown option --%s. The options are --%s." % [option, ", --".join(INTEGER_OPTIONS + NETWORK_OPTIONS.keys() + OTHER_OPTIONS)])
		return false
	return true


func _passes(test: String) -> bool:
	print("\n%s" % test)
	var folder := DirAccess.create_temp("synced_test")
	OS.set_environment("SYNCED_TEST", test)
	OS.set_environment("SYNCED_TEST_FOLDER", folder.get_current_dir())
	OS.set_environment("SYNCED_TEST_PORT", str(_free_port()))
	OS.set_environment("SYNCED_TEST_PLAYERS", _options["players"])
	OS.set_environment("SYNCED_TEST_NETWORK", JSON.stringify(_network))
	var server := Server.new()
	var failure := server.start(_options["server"], folder.get_current_dir(), _free_port(), _rules) if _options.has("server") else ""
	OS.set_environment("SYNCED_TEST_SERVER", server.url)
	var running: Array[int] = []
	if failure.is_empty():
		running.assign(range(1, int(_options["players"]) + 1).map(_start.bind(false)))
		failure = _wait(running, server)
	server.stop()
	for process in running:
		if process > 0 and OS.is_process_running(process):
			OS.kill(process)
	print("passed %s" % test if failure.is_empty() else "FAILED %s: %s" % [test, failure])
	return failure.is_empty()


## Returns the id of a player's new process, or -1.
func _start(player: int, is_restart: bool) -> int:
	OS.set_environment("SYNCED_TEST_PLAYER", str(player))
	OS.set_environment("SYNCED_TEST_RESTARTED", "1" if is_restart else "")
	OS.set_environment("SYNCED_NODE_PLAYER_DATA", OS.get_environment("SYNCED_TEST_FOLDER").path_join("data %d" % player))
	# Without a profile, a restarted game could get the key of another player who has crashed.
	OS.set_environment("SYNCED_NODE_IDENTITY", "test player %d" % player)
	var arguments := ["--headless", "--no-header", "--xr-mode", "off", "--path", _project, "--script", PLAYER]
	if _options.has("fps"):
		arguments += ["--max-fps", _options["fps"]]
	return OS.create_process(_godot, arguments)


## Waits for the players' processes, and restarts those that ask for it. Returns why the test
## failed, or "" if it passed.
func _wait(processes: Array[int], server: Server) -> String:
	if processes.has(-1):
		return "%s cannot be started" % _godot
	var deadline := Time.get_ticks_msec() + int(_options["timeout"]) * 1000
	while Time.get_ticks_msec() < deadline:
		if server.url and not server.is_running():
			return "the server has stopped"
		if server.url and Verdict.is_server_restart_due():
			var failure := server.restart()
			if failure:
				return failure
			Verdict.record_server_restart()
		var ended := 0
		for player in range(1, processes.size() + 1):
			var process := processes[player - 1]
			# Read before the verdict, so that a failure just before the exit is not missed.
			var is_running := OS.is_process_running(process)
			if Verdict.has_failed(player):
				return "player %d failed a check or printed an error" % player
			if is_running:
				continue
			if Verdict.take_restart(player):
				processes[player - 1] = _start(player, true)
				continue
			if Verdict.has_crashed(player):
				ended += 1
				continue
			if OS.get_process_exit_code(process) != 0:
				return "player %d crashed or exited with code %d" % [player, OS.get_process_exit_code(process)]
			if not Verdict.has_completed(player):
				return "player %d quit before the end of the test" % player
			ended += 1
		if ended == processes.size():
			return ""
		OS.delay_msec(POLL_MSEC)
	var unfinished := range(1, processes.size() + 1).filter(func(player: int) -> bool: return not Verdict.has_completed(player))
	return "timed out after %s s; players %s have not finished. Check that all of them reach each meet()" % [_options["timeout"], unfinished]


func _free_port() -> int:
	var socket := PacketPeerUDP.new()
	socket.bind(0, "127.0.0.1")
	return socket.get_local_port()
