extends Node3D
## Measures the addon on a real headset, and writes a report to attach to a bug.
##
## Run [code]headset_check.tscn[/code], and follow the text in the headset. See
## [code]docs/headset_check.md[/code].

const _Frames := preload("frames.gd")
const _Hands := preload("hands.gd")
const _Microphone := preload("microphone.gd")
const _Party := preload("party.gd")
const _Report := preload("report.gd")
const _Sleep := preload("sleep.gd")

const _REPORT_FILE := "user://headset_check.txt"
const _RECORD_AUDIO := "android.permission.RECORD_AUDIO"
## OpenXRInterface.SESSION_STATE_FOCUSED
const _FOCUSED := 5
const _SETTINGS := "in the project settings, with Advanced Settings on"
## The time for reading an instruction, and for the sampling to settle.
const _LEAD_SECONDS := 3.0
## A longer frame counts only this much, so that a sleeping headset does not use up a step.
const _FRAME_SECONDS_MAX := 0.25
const _TEXT_DISTANCE := 1.5
## The text stays in place until it is this far from the center of the view, in meters.
const _TEXT_OFFSET_MAX := 1.0

## The duration of each measurement.
@export_range(1.0, 60.0, 1.0, "suffix:s") var step_seconds := 10.0
## How long the check waits for the controllers, or for the permission to use the microphone.
@export_range(1.0, 300.0, 1.0, "suffix:s") var patience_seconds := 60.0

var _report := _Report.new()
var _frames := _Frames.new()
## Not an OpenXRInterface, because a custom build of Godot may lack that class.
var _openxr := XRServer.find_interface("OpenXR")
var _was_interrupted := false

@onready var _origin: XROrigin3D = $Origin
@onready var _camera: XRCamera3D = $Origin/Camera
@onready var _text: Label3D = $Text


func _ready() -> void:
	# The root is still adding its children, and autoloads may not have started their session.
	await get_tree().process_frame
	var problem := _start_xr()
	var hands := _Hands.new(_origin)
	var microphone := _Microphone.new(_camera)
	var has_session := await _host()
	if problem:
		_report.add(_Report.FAIL, "Headset", "not in use", problem)
	elif not await _wait("Put on the headset, and pick up both controllers.", _has_controllers, patience_seconds):
		_report.add(_Report.FAIL, "Headset", "fewer than two controllers were tracked",
				"Wear the headset, close the system's menu, and hold both controllers in view. If they are "
				+ "still not tracked, add their profile to the project's OpenXR Action Map.")
	else:
		_report.add(_Report.PASS, "Headset", "both controllers are tracked")
	if has_session:
		await _measure(hands, microphone)
	_finish()


func _process(_delta: float) -> void:
	var heading := Basis(Vector3.UP, _camera.global_rotation.y)
	var ahead := Transform3D(heading, _camera.global_position - heading.z * _TEXT_DISTANCE)
	var offset := ahead.origin - _text.global_position
	if offset.length() > _TEXT_OFFSET_MAX or absf(offset.y) > _TEXT_OFFSET_MAX / 3.0:
		_text.global_transform = ahead


## Returns what is wrong and how to fix it, or an empty string.
func _start_xr() -> String:
	if _openxr == null:
		return "This build of Godot has no OpenXR. Use an official build."
	if not _openxr.is_initialized():
		if not ProjectSettings.get_setting_with_override("xr/openxr/enabled"):
			return "OpenXR is disabled. Enable XR > OpenXR > Enabled and XR > Shaders > Enabled %s." % _SETTINGS
		if OS.has_feature("android"):
			return "OpenXR did not start. In the export preset, set XR Features > XR Mode to OpenXR."
		return "OpenXR did not start. Connect the headset, start its software, and make that the active OpenXR runtime."
	if not ProjectSettings.get_setting_with_override("xr/shaders/enabled"):
		return "Stereo rendering is disabled. Enable XR > Shaders > Enabled %s." % _SETTINGS
	# The runtime paces the frames.
	DisplayServer.window_set_vsync_mode(DisplayServer.VSYNC_DISABLED)
	Engine.max_fps = 0
	get_viewport().use_xr = true
	return ""


## Starts a session that only this device can reach.
func _host() -> bool:
	# An autoload may have started a session, whose players must not hear the microphone.
	if SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		SyncedSession.leave()
		await _wait("Leaving the game's session…", _is_offline, patience_seconds)
	var error := SyncedSession.host({address = "127.0.0.1", port = 0, identity = false})
	if error == OK:
		await _wait("Starting…", func() -> bool: return SyncedSession.is_joined() or _is_offline(), patience_seconds)
		if SyncedSession.is_joined():
			return true
	var cause := error_string(error) if error != OK else SyncedSession.get_error_code()
	_report.add(_Report.FAIL, "Session", "could not be hosted (%s), so nothing was measured" % cause,
			"On Android, enable Permissions > Internet in the export preset. Otherwise see the first error in the log.")
	return false


func _measure(hands: _Hands, microphone: _Microphone) -> void:
	var is_first_launch := await _request_permission()
	# Already now, because a microphone is known to be silent only after 10 s.
	microphone.open()
	if get_viewport().use_xr and _Hands.count_tracked() > 0:
		await _measure_hands(hands)
	else:
		_report.add(_Report.SKIP, "Capture rate", "needs a tracked controller")
		_report.add(_Report.SKIP, "Age of hands", "needs a tracked controller")
	await _measure_microphone(microphone)
	if OS.has_feature("android") and _Microphone.is_enabled():
		microphone.judge_first_launch(_report, is_first_launch)
	if get_viewport().use_xr:
		var budget_usec := _frames.get_budget_usec(_openxr.get(&"display_refresh_rate"))
		_frames.judge(_report, budget_usec)
		await _measure_party(budget_usec)
		_Hands.judge_fallbacks(_report)
		await _measure_sleep()
	else:
		_report.add(_Report.SKIP, "Frame cost", "needs a headset")
	if _was_interrupted:
		_report.add(_Report.WARN, "Interruption", "the headset lost the focus during a measurement",
				"Run the check again. Keep the headset on, and the system's menu closed.")


## The system's prompt takes the focus, so it must not appear during a measurement. Returns
## whether the player was asked.
func _request_permission() -> bool:
	if not OS.has_feature("android") or not _Microphone.is_enabled() or OS.request_permission(_RECORD_AUDIO):
		return false
	var answers: Array[bool] = []
	get_tree().on_request_permissions_result.connect(
			func(_permission: String, is_granted: bool) -> void: answers.append(is_granted), CONNECT_ONE_SHOT)
	await _wait("Allow the use of the microphone.", func() -> bool: return not answers.is_empty(), patience_seconds)
	await _wait("Pick up both controllers.", _has_controllers, _LEAD_SECONDS)
	return true


func _measure_hands(hands: _Hands) -> void:
	var instruction := "Step 1 of 4\n\nMove both hands in large circles in front of you."
	hands.take()
	await _wait(instruction, hands.is_sampled, patience_seconds)
	await _wait(instruction, func() -> bool: return false, _LEAD_SECONDS)
	hands.begin()
	await _step(instruction, hands.watch)
	hands.judge(_report)


func _measure_microphone(microphone: _Microphone) -> void:
	var instruction := "Step 2 of 4\n\nCount aloud in your normal voice. Nothing is recorded."
	# The voice tries to open the microphone at the end of its first frame.
	await _next_frame()
	if microphone.is_available():
		await _step(instruction, microphone.watch)
		await _wait(instruction + "\n\nNothing has been heard yet.", microphone.watch_for_result, step_seconds)
	microphone.judge(_report)


func _measure_party(budget_usec: float) -> void:
	var instruction := "Step 3 of 4\n\nWait while a party game is measured."
	var party := _Party.new()
	party.name = "Party"
	add_child(party)
	await _wait(instruction, func() -> bool: return false, _LEAD_SECONDS)
	party.begin()
	await _step(instruction, func() -> void: pass)
	party.judge(_report, budget_usec)
	party.queue_free()


func _measure_sleep() -> void:
	var sleep := _Sleep.new()
	add_child(sleep)
	var instruction := "Step 4 of 4\n\nPress the headset's power button briefly, count to ten, and press it again.\n\nOn a PC, just wait."
	if await _wait(instruction, sleep.has_slept, 2.0 * step_seconds):
		await _wait("Step 4 of 4\n\nWait while the session returns.", sleep.has_ended, patience_seconds)
	sleep.judge(_report)
	sleep.queue_free()


## Shows a countdown, and calls [param watch] in every frame.
func _step(instruction: String, watch: Callable) -> void:
	var left := step_seconds
	_frames.begin()
	while left > 0.0:
		_show("%s\n\n%d" % [instruction, ceili(left)])
		left -= await _next_frame()
		watch.call()
		_frames.watch()
		if get_viewport().use_xr and _openxr.call(&"get_session_state") != _FOCUSED:
			_was_interrupted = true


## Returns whether [param condition] has become true within [param seconds].
func _wait(instruction: String, condition: Callable, seconds: float) -> bool:
	_show(instruction)
	while not condition.call():
		if seconds <= 0.0:
			return false
		seconds -= await _next_frame()
	return true


## Returns the seconds that have passed.
func _next_frame() -> float:
	var before := Time.get_ticks_usec()
	await get_tree().process_frame
	return minf((Time.get_ticks_usec() - before) / 1e6, _FRAME_SECONDS_MAX)


func _finish() -> void:
	_report.describe_system(_openxr)
	if SyncedSession.is_joined():
		SyncedSession.leave()
	var text := _report.get_text()
	var path := ProjectSettings.globalize_path(_REPORT_FILE)
	var file := FileAccess.open(_REPORT_FILE, FileAccess.WRITE)
	var ending := "The report is in %s" % path
	if file == null or not file.store_string(text):
		ending = "The report could not be written to %s. Copy it from the log." % path
	if file != null:
		file.close()
	# Android's log cuts long messages.
	for line in text.split("\n"):
		print(line)
	print(ending)
	_text.horizontal_alignment = HORIZONTAL_ALIGNMENT_LEFT
	_text.offset.x = -_text.width / 2.0
	_text.font_size = 36
	_show("The check has ended.\n\n%s\n\n%s" % [_report.get_verdicts(), ending])


func _show(text: String) -> void:
	# A Label3D that wraps its text gives an empty line no height.
	_text.text = text.replace("\n\n", "\n \n")


static func _has_controllers() -> bool:
	return _Hands.count_tracked() == 2


static func _is_offline() -> bool:
	return SyncedSession.get_state() == SyncedSession.STATE_OFFLINE
