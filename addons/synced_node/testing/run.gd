extends SceneTree
## Runs multiplayer tests, with one headless Godot process per player. Exits with code 0 if all
## tests pass.
##
##   godot --headless --script res://addons/synced_node/testing/run.gd -- [OPTION...] TEST...
##
## Options: --players=2, --timeout=60 (seconds), --fps=N, --server=PATH (of the program synced),
## --no-scene-rules (for that server), --seed=N, --seeds=N, --hitches, --sleeps (these four run the
## test on virtual time), and the network conditions of each client:
## --round-trip=MSEC, --jitter=MSEC, --stall=MSEC, --loss=PERCENT, --bandwidth=KBPS,
## --outage=MSEC, --outage-interval=MSEC. See docs/testing.md.
##
## A TEST is a script that extends player_test.gd. Players use the same executable as this script,
## unless the GODOT environment variable names another.

const Lockstep := preload("res://addons/synced_node/testing/lockstep.gd")
const PLAYER := "res://addons/synced_node/testing/player.gd"
const Project := preload("res://addons/synced_node/testing/project.gd")
const RealTime := preload("res://addons/synced_node/testing/real_time.gd")
const SceneRules := preload("res://addons/synced_node/editor/export_scene_rules.gd")
const Server := preload("res://addons/synced_node/testing/server.gd")
const Verdict := preload("res://addons/synced_node/testing/verdict.gd")
const Watchdog := preload("res://addons/synced_node/testing/watchdog.gd")
## The largest value of each option that takes a whole number, and an example.
const INTEGER_OPTIONS := {players = [1024, 3], timeout = [1_000_000, 90], fps = [1000, 90], seed = [1 << 53, 7], seeds = [1_000_000, 100]}
const FLAGS := ["no-scene-rules", "hitches", "sleeps"]
const LOCKSTEP_OPTIONS := ["seed", "seeds", "hitches", "sleeps"]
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
## Runs the processes of the current test.
var _time: RealTime
var _watchdog := Watchdog.new()


func _init() -> void:
	Project.skip_autoloads()


func _initialize() -> void:
	_watchdog.start()
	_watchdog.hold()
	# A script error in _run() makes it return false.
	quit(0 if _run() else 1)
	_watchdog.stop()


func _run() -> bool:
	var tests := PackedStringArray()
	for argument in OS.get_cmdline_args():
		if argument.get_slice("=", 0).trim_prefix("--") in _known_options():
			printerr("Move %s behind the separator --, because Godot ignores it here." % argument)
			return false
	for argument in OS.get_cmdline_user_args():
		if argument.begins_with("--"):
			var option := argument.get_slice("=", 0).trim_prefix("--")
			if not _set_option(option, argument.substr(option.length() + 3)):
				return false
		elif FileAccess.file_exists(argument):
			tests.append(argument)
		else:
			printerr("The test %s does not exist. Name a script, such as res://tests/my_test.gd, or an option, such as --seed=7." % argument)
			return false
	var is_fresh := not FileAccess.file_exists(Project.EXTENSION_LIST)
	if tests.is_empty() or not Project.import():
		printerr("No tests were run." if not tests.is_empty() else "Specify a test, such as res://tests/my_test.gd")
		return false
	if _is_in_lockstep() and not Engine.has_singleton("SyncedSession"):
		if not is_fresh:
			printerr("No tests were run, because SyncedNode is not loaded. See the first error above for the cause.")
		return is_fresh and _run_again()
	# Without the extension, which a fresh checkout lacks, the players report a value that is too large.
	if _network and Engine.has_singleton("SyncedSession") and Engine.get_singleton("SyncedSession").debug.set_network_conditions(_network) != OK:
		printerr("No tests were run, because a network option is too large. See the error above.")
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


func _is_in_lockstep() -> bool:
	return LOCKSTEP_OPTIONS.any(func(option: String) -> bool: return option in _options)


## A lockstep needs the extension, which loads only in a new process after the first import.
func _run_again() -> bool:
	var process := OS.create_process(_godot, ["--no-header"] + _command(OS.get_cmdline_user_args()))
	while process > 0 and OS.is_process_running(process):
		OS.delay_msec(50)
	return process > 0 and OS.get_process_exit_code(process) == 0


## Returns Godot's arguments for running this script with [param arguments].
func _command(arguments: Array) -> Array:
	return ["--headless", "--path", _project, "--script", get_script().resource_path, "--"] + arguments


func _known_options() -> Array:
	return INTEGER_OPTIONS.keys() + NETWORK_OPTIONS.keys() + ["server"] + FLAGS


## Returns false after printing why the option or its value is invalid.
func _set_option(option: String, value: String) -> bool:
	if option in NETWORK_OPTIONS:
		if not value.is_valid_float() or float(value) < 0.0:
			printerr("--%s needs a number without a unit or a sign, as in --%s=5." % [option, option])
			return false
		_network[NETWORK_OPTIONS[option]] = float(value)
	elif option in INTEGER_OPTIONS:
		var least := 0 if option == "seed" else 1
		if not value.is_valid_int() or float(value) < least or float(value) > INTEGER_OPTIONS[option][0]:
			printerr("--%s needs a whole number from %d to %d, as in --%s=%d." % [option, least, INTEGER_OPTIONS[option][0], option, INTEGER_OPTIONS[option][1]])
			return false
		_options[option] = value
	elif option in FLAGS and value:
		printerr("--%s takes no value. Leave the option out to turn it off." % option)
		return false
	elif option == "server" and not FileAccess.file_exists(value):
		printerr("--server=%s names no file. Pass the path of the program synced, in full or from the project's folder." % value)
		return false
	elif option in FLAGS or option == "server":
		_options[option] = value
	else:
		printerr("Unknown option --%s. The options are --%s." % [option, ", --".join(_known_options())])
		return false
	return true


func _passes(test: String) -> bool:
	print("\n%s" % test)
	var first := int(_options.get("seed", "1"))
	for run_seed in range(first, first + int(_options.get("seeds", "1"))):
		if not _passes_once(test, run_seed):
			if _is_in_lockstep():
				_print_repetition(test, run_seed)
			return false
	return true


func _print_repetition(test: String, run_seed: int) -> void:
	var kept := Array(OS.get_cmdline_user_args()).filter(func(word: String) -> bool: return word.begins_with("--") and not word.begins_with("--seed"))
	var plain := RegEx.create_from_string("^[\\w./:=-]+$")
	var quoted := func(word: String) -> String:
		if plain.search(word):
			return word
		return '"%s"' % word if OS.has_feature("windows") else "'%s'" % word.replace("'", "'\\''")
	print("Repeat it with:\n%s" % " ".join(([_godot] + _command(kept + ["--seed=%d" % run_seed, test])).map(quoted)))


func _passes_once(test: String, run_seed: int) -> bool:
	var folder := DirAccess.create_temp("synced_test")
	_time = RealTime.new()
	if _is_in_lockstep():
		var lockstep := Lockstep.new(run_seed, int(_options.get("fps", "0")), int(_options["timeout"]), folder.get_current_dir())
		lockstep.has_hitches = _options.has("hitches")
		lockstep.has_sleeps = _options.has("sleeps")
		_time = lockstep
	OS.set_environment("SYNCED_TEST", test)
	OS.set_environment("SYNCED_TEST_FOLDER", folder.get_current_dir())
	OS.set_environment("SYNCED_TEST_PORT", str(_free_port()))
	OS.set_environment("SYNCED_TEST_PLAYERS", _options["players"])
	OS.set_environment("SYNCED_TEST_NETWORK", JSON.stringify(_network))
	var server := Server.new(_time)
	var failure := server.start(_options["server"], folder.get_current_dir(), _free_port(), _rules) if _options.has("server") else ""
	OS.set_environment("SYNCED_TEST_SERVER", server.url)
	var running: Array[int] = []
	if failure.is_empty():
		running.assign(range(1, int(_options["players"]) + 1).map(_start.bind(false)))
		failure = _wait(running, server)
	server.stop()
	running.map(_time.kill)
	print("passed %s" % test if failure.is_empty() else "FAILED %s: %s" % [test, failure], _time.describe())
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
	return _time.launch(player, OS.create_process.bind(_godot, arguments + Array(_time.get_engine_options())))


## Waits for the players' processes, and restarts those that ask for it. Returns why the test
## failed, or "" if it passed.
func _wait(processes: Array[int], server: Server) -> String:
	if processes.has(-1):
		return "%s cannot be started" % _godot
	var deadline := _time.get_ticks_msec() + int(_options["timeout"]) * 1000
	while _time.get_ticks_msec() < deadline:
		var fault := _time.advance()
		if fault:
			return fault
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
				return "player %d failed a check or printed an error" % player + _time.locate(process)
			if is_running:
				continue
			if Verdict.take_restart(player):
				processes[player - 1] = _start(player, true)
				continue
			if Verdict.has_crashed(player):
				ended += 1
				continue
			if OS.get_process_exit_code(process) != 0:
				return "player %d crashed or exited with code %d" % [player, OS.get_process_exit_code(process)] + _time.locate(process)
			if not Verdict.has_completed(player):
				return "player %d quit before the end of the test" % player + _time.locate(process)
			ended += 1
		if ended == processes.size():
			return ""
	var unfinished := range(1, processes.size() + 1).filter(func(player: int) -> bool: return not Verdict.has_completed(player) and not Verdict.has_crashed(player))
	return "timed out after %s s. %s" % [_options["timeout"], _name_laggards(unfinished)]


## Names the players whom the others wait for.
func _name_laggards(players: Array) -> String:
	if players.is_empty():
		return "A player hangs while it exits"
	var fewest: int = players.map(Verdict.count_meetings).min()
	var laggards := players.filter(func(player: int) -> bool: return Verdict.count_meetings(player) == fewest)
	return "Players %s are furthest behind, after %d calls of meet(). Check that all players reach each meet()" % [laggards, fewest]


func _free_port() -> int:
	var socket := PacketPeerUDP.new()
	socket.bind(0, "127.0.0.1")
	return socket.get_local_port()
