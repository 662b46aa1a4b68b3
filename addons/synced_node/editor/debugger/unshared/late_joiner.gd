@tool
extends RefCounted
## Starts one more instance of the running project. The editor does not know it, so it is ended here
## when the other instances stop.

const Project := preload("../../../testing/project.gd")
## The debugger accepts no more instances.
const INSTANCES_MAX := 4

var _process_ids: Array[int] = []


## Returns what has happened. [param arguments] are those of a running guest.
func start(arguments: PackedStringArray) -> String:
	var all := PackedStringArray(["--path", ProjectSettings.globalize_path("res://"), "--remote-debug", _debugger_address(), "--xr-mode", "off"])
	if DisplayServer.get_name() == "headless":
		all.append("--headless")
	if EditorInterface.is_playing_scene():
		all.append_array(["--scene", EditorInterface.get_playing_scene()])
	var process_id := OS.create_process(Project.godot(), all + arguments)
	if process_id < 0:
		return "Another instance could not be started."
	_process_ids.append(process_id)
	return "Started another instance. If your game has a menu, join the session there."


func has(process_id: int) -> bool:
	return process_id in _process_ids


## Returns the number of those that still run.
func count() -> int:
	return _process_ids.filter(OS.is_process_running).size()


func stop() -> void:
	for process_id in _process_ids.filter(OS.is_process_running):
		OS.kill(process_id)
	_process_ids.clear()


func _notification(what: int) -> void:
	if what == NOTIFICATION_PREDELETE:
		_process_ids.filter(OS.is_process_running).map(OS.kill)


## The editor does not tell if it has had to take another port.
func _debugger_address() -> String:
	var settings := EditorInterface.get_editor_settings()
	return "tcp://%s:%d" % [settings.get_setting("network/debug/remote_host"), settings.get_setting("network/debug/remote_port")]
