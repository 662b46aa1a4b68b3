extends RefCounted
## The dedicated server of one test.

const RealTime := preload("res://addons/synced_node/testing/real_time.gd")
const Watchdog := preload("res://addons/synced_node/testing/watchdog.gd")
const _START_MSEC_MAX := 30_000
## A public server would need tokens for persistent rooms, which a test does not have.
const _SETTINGS := {SYNCED_TRUST_LOCALHOST = "false", SYNCED_ROOMS_ANONYMOUS_PERSISTENT = "true"}

## The server's invite URL, or an empty string if it has not started.
var url := ""

var _path := ""
var _arguments := []
var _process := {}
var _output := ""
var _time: RealTime


func _init(time: RealTime) -> void:
	_time = time


## Starts the program at [param path] on a port of this machine, with the scene rules in the file
## [param rules] if that is not empty. Returns why that has failed, or an empty string.
func start(path: String, folder: String, port: int, rules: String) -> String:
	for setting: String in _SETTINGS:
		if not OS.has_environment(setting):
			OS.set_environment(setting, _SETTINGS[setting])
	_path = path
	_arguments = ["serve", "--listen", "127.0.0.1:%d" % port, "--data-dir", folder.path_join("server"),
			"--game", ProjectSettings.get_setting("application/config/name"),
			"--game-version", ProjectSettings.get_setting("application/config/version")]
	if rules:
		_arguments += ["--scene-rules", rules]
	return restart()


## Kills the server if it runs, and starts it. Returns why that has failed, or an empty string.
func restart() -> String:
	stop()
	_output = ""
	Watchdog.set_server(_time.launch(0, _execute))
	var pattern := RegEx.create_from_string("(synced://\\S+)\\s")
	var deadline := _time.get_ticks_msec() + _START_MSEC_MAX
	while _time.advance().is_empty() and is_running() and _time.get_ticks_msec() < deadline:
		var found := pattern.search(_output)
		if found:
			url = found.get_string(1)
			return ""
	return "the server %s has not started. Pass the path of the program synced.\n%s" % [_path, _output]


## Also reads the server's output, because a full pipe would block it.
func is_running() -> bool:
	if _process.is_empty():
		return false
	var is_alive := OS.is_process_running(_process.pid)
	for pipe: FileAccess in [_process.stdio, _process.stderr]:
		_output = (_output + pipe.get_buffer(1 << 16).get_string_from_utf8()).right(1 << 14)
	return is_alive


func stop() -> void:
	if is_running():
		_time.kill(_process.pid)


func _execute() -> int:
	_process = OS.execute_with_pipe(_path, _arguments, false) if FileAccess.file_exists(_path) else {}
	return _process.get("pid", -1)
