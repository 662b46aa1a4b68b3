extends Node
## Runs GDScript for a test. A request is a line of JSON with a script, which can use the functions
## of words.gd; the response is a line of JSON too. Requests are processed one at a time.

const FRAME := "extends \"res://player/words.gd\"\n\n\nfunc run() -> Variant:\n"

var _test := StreamPeerTCP.new()
var _received := PackedByteArray()
var _scripts: Dictionary[String, GDScript] = {}
var _is_busy := false
## Null in a game without the addon, which a benchmark compares with.
var _session := Engine.get_singleton(&"SyncedSession") if Engine.has_singleton(&"SyncedSession") else null
## Null in real time.
var lockstep: RefCounted = _session._get_lockstep() if _session else null


func _ready() -> void:
	var arguments := OS.get_cmdline_user_args()
	if _session:
		_session.player_name = arguments[arguments.find("--name") + 1]
	if lockstep:
		return
	var control := arguments[arguments.find("--control") + 1]
	var error := _test.connect_to_host(control.get_slice(":", 0), control.get_slice(":", 1).to_int())
	if error != OK:
		push_error("cannot connect to the test at %s: %s" % [control, error_string(error)])
		get_tree().quit(1)


func _process(_delta: float) -> void:
	if lockstep:
		var line: String = "" if _is_busy else lockstep.take_mail()
		if line:
			_serve(line)
		return
	_test.poll()
	match _test.get_status():
		StreamPeerTCP.STATUS_CONNECTED: _read()
		StreamPeerTCP.STATUS_CONNECTING: pass
		_: get_tree().quit(1)


func _read() -> void:
	_test.set_no_delay(true)
	if _test.get_available_bytes() > 0:
		_received.append_array(_test.get_data(_test.get_available_bytes())[1])
	var end := _received.find(0x0a)
	if end >= 0 and not _is_busy:
		var line := _received.slice(0, end).get_string_from_utf8()
		_received = _received.slice(end + 1)
		_serve(line)


func _serve(line: String) -> void:
	_is_busy = true
	var answer := JSON.stringify(await _done(JSON.parse_string(line)), "", false, true)
	if lockstep:
		lockstep.send_mail(answer)
	else:
		_test.put_data((answer + "\n").to_utf8_buffer())
	_is_busy = false


## Blocks the current frame, on virtual time too.
func delay_msec(msec: int) -> void:
	(lockstep if lockstep else OS as Object).delay_msec(msec)


func _ticks_msec() -> int:
	return _session._get_ticks_usec() / 1000 if lockstep else Time.get_ticks_msec()


func _done(request: Dictionary) -> Dictionary:
	var text: String = request["script"]
	var script := _compiled(text if request["verb"] == "run" else "return (%s)" % text)
	if script == null:
		return {"error": "this cannot be compiled"}
	if request["verb"] == "until":
		return await _until(script, request["msec"])
	return {"value": await _words(script).call("run")}


func _until(script: GDScript, msec: float) -> Dictionary:
	var words := _words(script)
	var deadline := _ticks_msec() + msec
	while _ticks_msec() < deadline:
		if words.call("run") == true:
			return {"value": true}
		await get_tree().process_frame
	var fault: String = _session.get_error_code() if _session else ""
	return {"error": "not true after %d ms; the session's fault is '%s'" % [msec, fault]}


func _words(script: GDScript) -> RefCounted:
	return script.new(self)


func _compiled(body: String) -> GDScript:
	if body not in _scripts:
		var script := GDScript.new()
		script.source_code = FRAME + body.indent("\t") + "\n\treturn null\n"
		_scripts[body] = script if script.reload() == OK else null
	return _scripts[body]
