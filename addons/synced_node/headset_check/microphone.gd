extends RefCounted
## Measures the microphone's level through a SyncedVoice, as a game would use it.

const Report := preload("report.gd")

## The loudness at which [method SyncedVoice.get_level] is 0, and at which it is 1.
const LOWEST_DBFS := -55.0
const HIGHEST_DBFS := -15.0
const QUIET_DBFS := -45.0
## Speech in fewer frames may be a knock or a cough.
const SPEECH_FRAMES_MIN := 10

var _parent: Node3D
var _voice: SyncedVoice
var _message := ""
var _error := ""
var _frames := 0
## The level in each frame with speech.
var _levels := PackedFloat64Array()


func _init(parent: Node3D) -> void:
	_parent = parent


static func is_enabled() -> bool:
	return ProjectSettings.get_setting_with_override("audio/driver/enable_input")


func open() -> void:
	_voice = SyncedVoice.new()
	_voice.player_id = SyncedSession.get_player_id()
	# Both would hide the microphone's own level.
	_voice.gain_control = false
	_voice.noise_suppression = false
	_voice.microphone_failed.connect(func(_code: String, message: String) -> void: _message = message)
	_parent.add_child(_voice)


## A silent microphone is available, because it may have a noise gate that speech opens.
func is_available() -> bool:
	return _voice.get_microphone_error() not in ["input_disabled", "permission_denied", "no_device"]


## Call this once per frame.
func watch() -> void:
	_frames += 1
	if _voice.is_speaking():
		_levels.append(_voice.get_level())


## Like [method watch]. Returns whether speech has been heard, or is known to be impossible.
func watch_for_result() -> bool:
	watch()
	return _levels.size() >= SPEECH_FRAMES_MIN or not _voice.get_microphone_error().is_empty()


func judge(report: Report) -> void:
	_error = _voice.get_microphone_error()
	# The loud parts of speech, without the pauses between its words.
	var level := Report.percentile(_levels, 0.9)
	var dbfs := lerpf(LOWEST_DBFS, HIGHEST_DBFS, level)
	var result := "speech at %.0f dBFS%s" % [dbfs, " or more" if level >= 1.0 else " or less" if level <= 0.0 else ""]
	if _error:
		report.add(Report.FAIL, "Microphone", _error, _message)
	elif _levels.size() < SPEECH_FRAMES_MIN:
		report.add(Report.FAIL, "Microphone", "no speech was heard",
				"Make the headset's microphone the system's default input, unmute it, and speak during step 2.")
	elif dbfs < QUIET_DBFS:
		report.add(Report.WARN, "Microphone", result, "It is very quiet. Raise the input volume in the system's settings.")
	else:
		report.add(Report.PASS, "Microphone", result)
	report.add_section("Microphone")
	report.add_figure("Audio driver", AudioServer.get_driver_name())
	if is_available():
		report.add_figure("Input rate", "%.0f Hz" % AudioServer.get_input_mix_rate())
		report.add_figure("Frames with speech", "%d of %d" % [_levels.size(), _frames])
	_voice.queue_free()


## On Android, Godot starts the recorder by itself when the permission is granted. Call this after
## [method judge].
func judge_first_launch(report: Report, was_asked: bool) -> void:
	var subject := "First launch"
	if not was_asked:
		report.add(Report.SKIP, subject, "the microphone was allowed before this run", "Uninstall the game, and run the check again.")
	elif _error == "permission_denied":
		report.add(Report.SKIP, subject, "the microphone was not allowed")
	elif _error:
		report.add(Report.FAIL, subject, "the microphone did not work once it was allowed (%s)" % _error,
				"Run the check again. If the microphone works then, please send both reports to the addon's authors.")
	else:
		report.add(Report.PASS, subject, "the microphone worked as soon as it was allowed")
