extends Node
## The game's side of the SyncedNode tab in the editor's debugger. The extension adds this node to
## the tree when a debugger is attached. It sends nothing until the editor asks.

const Overlay := preload("overlay.gd")
const Survey := preload("survey/survey.gd")
const CAPTURE := &"synced_node"
## The bandwidth of Godot's own network profiler.
const PROFILER := &"multiplayer:bandwidth"
const TICK_SEC := 0.25
const TICKS_PER_STATUS := 4

## The extension's [code]SyncedDebugSource[/code].
var _source: RefCounted
var _overlay: Overlay
## Exists only while the editor waits for it.
var _survey: Survey
var _is_recording := false
## The text in the paths of the nodes to list, or [code]null[/code] while nobody looks at the list.
var _filter: Variant = null
var _ticks := 0
var _was_online := false
var _bytes := PackedInt64Array([0, 0])


func _init(source: RefCounted) -> void:
	_source = source
	name = "SyncedDebugger"
	process_mode = Node.PROCESS_MODE_ALWAYS
	_overlay = Overlay.new(source)
	add_child(_overlay)
	var timer := Timer.new()
	timer.wait_time = TICK_SEC
	timer.ignore_time_scale = true
	timer.autostart = true
	timer.timeout.connect(_tick)
	add_child(timer)


func _enter_tree() -> void:
	EngineDebugger.register_message_capture(CAPTURE, _on_message)


func _ready() -> void:
	set_process(false)
	SyncedSession.session_lost.connect(func(_code: String, message: String) -> void: _note("Lost: " + message))
	SyncedSession.session_resumed.connect(_note.bind("Resumed"))


func _exit_tree() -> void:
	EngineDebugger.unregister_message_capture(CAPTURE)


func _process(_delta: float) -> void:
	var message: Variant = _source.call(&"poll")
	if message != null:
		EngineDebugger.send_message("synced_node:data", [message])
	if _survey != null:
		EngineDebugger.send_message("synced_node:survey", [_survey.advance()])
		if _survey.is_done():
			_survey = null


## Godot also delivers messages in the middle of a script, which the extension may have called.
func _on_message(message: String, data: Array) -> bool:
	_handle.call_deferred(message, data)
	return true


func _handle(message: String, data: Array) -> void:
	match message:
		"configure":
			_configure(data[0])
		"conditions":
			SyncedSession.debug.set_network_conditions(data[0])
		"survey":
			_survey = Survey.new(_source, get_tree().root, data[0])
		# Godot can deliver this after the next request.
		"cancel_survey" when _survey != null and _survey.get_number() == data[0]:
			_survey = null
		"outage":
			SyncedSession.debug.simulate_outage(data[0])
	_send_status()


func _configure(wanted: Dictionary) -> void:
	_is_recording = wanted["records"]
	_filter = wanted["filter"]
	set_process(_is_recording)
	_overlay.configure(wanted["tints"], wanted["ranges"])
	if _is_recording:
		_list_nodes()
	else:
		_source.call(&"stop")


func _tick() -> void:
	_feed_profiler()
	# A connection to session_failed would hide the error for games that do not handle it.
	var is_online := SyncedSession.get_state() != SyncedSession.STATE_OFFLINE
	if _was_online and not is_online:
		_note("Ended")
	_was_online = is_online
	_ticks += 1
	if _is_recording and _ticks % TICKS_PER_STATUS == 0:
		_send_status()
		_list_nodes()


func _list_nodes() -> void:
	if _filter != null:
		_source.call(&"list_nodes", _filter)


func _send_status() -> void:
	EngineDebugger.send_message("synced_node:status", [{
		"state": SyncedSession.get_state(),
		"is_hosting": SyncedSession.is_hosting(),
		"transport": SyncedSession.debug.get_transport(),
		"conditions": SyncedSession.debug.get_network_conditions(),
	}])


func _note(text: String) -> void:
	if _is_recording:
		var usec := SyncedSession.get_session_time_usec()
		var time := usec / 1e6 if usec > 0 else Time.get_unix_time_from_system()
		var row := [time, "Session", SyncedSession.get_player_id(), "", text, 1]
		EngineDebugger.send_message("synced_node:data", [{"nodes": [], "timeline": [row]}])


func _feed_profiler() -> void:
	var before := _bytes
	_bytes = _source.call(&"get_bytes")
	if not EngineDebugger.is_profiling(PROFILER):
		return
	for index in 2:
		var added := _bytes[index] - before[index]
		if added > 0:  # The profiler stops summing at an empty packet.
			EngineDebugger.profiler_add_frame_data(PROFILER, [["out", "in"][index], Time.get_ticks_msec(), added])
