extends "res://addons/synced_node/testing/real_time.gd"
## Runs the processes of one test on virtual time, one at a time, so that a seed repeats the run.

const _TICKET_VARIABLE := "SYNCED_NODE_LOCKSTEP"
## The variable that locates [code]user://[/code], on the systems where it is not XDG_DATA_HOME.
const _DATA_VARIABLES: Dictionary[String, String] = {"Windows": "APPDATA", "macOS": "HOME"}
const _DEFAULT_FPS := 72

## Whether the seed adds long frames and low frame rates.
var has_hitches := false
## Whether the seed puts players to sleep. A hosting player stays awake.
var has_sleeps := false

var _seed: int
var _fps: int
var _patience_seconds: int
var _coordinator: RefCounted
## The process ID and the player for each of the coordinator's seats.
var _processes: Array[int] = []
var _players: Array[int] = []


## [param fps] is 0 for the project's frame rate. A start or a frame may take
## [param patience_seconds] of real time.
func _init(run_seed: int, fps: int, patience_seconds: int, folder: String) -> void:
	var limit: int = ProjectSettings.get_setting("application/run/max_fps")
	_seed = run_seed
	_fps = fps if fps > 0 else limit if limit > 0 else _DEFAULT_FPS
	_patience_seconds = patience_seconds
	var session := Engine.get_singleton(&"SyncedSession")
	_coordinator = session.call(&"_begin_lockstep", run_seed, patience_seconds)
	# What an earlier run has saved would change this one, and its keys must not outlast it.
	var variable: String = _DATA_VARIABLES.get(OS.get_name(), "XDG_DATA_HOME")
	OS.set_environment(variable, folder.path_join("user"))


func get_engine_options() -> PackedStringArray:
	return PackedStringArray(["--fixed-fps", str(_fps)])


func launch(player: int, start: Callable) -> int:
	var sleeps := has_sleeps and (player > 1 or 0 in _players)
	var ticket: String = _coordinator.call(&"invite", _fps, has_hitches, sleeps)
	if ticket.is_empty():
		return -1
	OS.set_environment(_TICKET_VARIABLE, ticket)
	var process: int = start.call()
	OS.unset_environment(_TICKET_VARIABLE)
	_processes.append(process)
	_players.append(player)
	return process


func kill(process: int) -> void:
	super(process)
	if process in _processes:
		_coordinator.call(&"remove", _processes.rfind(process))


func get_ticks_msec() -> int:
	return _coordinator.call(&"get_ticks_msec")


func advance() -> String:
	var until := get_ticks_msec() + _POLL_MSEC
	var event: Dictionary = _coordinator.call(&"run_until", until)
	while event:
		var seat: int = event["seat"]
		var who := "player %d" % _players[seat] if _players[seat] > 0 else "the server"
		if event.has("fault"):
			return "%s %s" % [who, event["fault"]]
		if event.has("has_left") and not _await_exit(_processes[seat]):
			return "%s hangs while it exits%s" % [who, locate(_processes[seat])]
		if _processes[seat] < 0 or not OS.is_process_running(_processes[seat]):
			_coordinator.call(&"remove", seat)
		event = _coordinator.call(&"run_until", until)
	return ""


func locate(process: int) -> String:
	return " in frame %d" % _coordinator.call(&"get_frames", _processes.rfind(process))


func describe() -> String:
	return " (seed %d, trace %s)" % [_seed, _coordinator.call(&"get_trace")]


## The virtual clock stands still meanwhile, so that a slow exit does not change the run.
func _await_exit(process: int) -> bool:
	var deadline := Time.get_ticks_msec() + _patience_seconds * 1000
	while OS.is_process_running(process) and Time.get_ticks_msec() < deadline:
		OS.delay_msec(2)
	return not OS.is_process_running(process)
