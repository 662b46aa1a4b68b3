extends Node
## Measures how the session returns after the headset has slept.

const _Report := preload("report.gd")

## The longest acceptable time from the first frame after a sleep to the resumed session.
const _RETURN_MSEC_MAX := 1000

var _player_id := SyncedSession.get_player_id()
var _was_announced := false
## The system time of the last frame, in seconds. The engine's clock stands still while Android sleeps.
var _frame_at := Time.get_unix_time_from_system()
var _longest_pause := 0.0
var _woke_msec := -1
var _return_msec := -1


func _ready() -> void:
	SyncedSession.session_lost.connect(_on_session_lost)
	SyncedSession.session_resumed.connect(_on_session_resumed)


func _process(_delta: float) -> void:
	var now := Time.get_unix_time_from_system()
	_longest_pause = maxf(_longest_pause, now - _frame_at)
	_frame_at = now


func _notification(what: int) -> void:
	if what == NOTIFICATION_APPLICATION_PAUSED:
		_was_announced = true


## Returns whether the game has slept.
func has_slept() -> bool:
	return _woke_msec >= 0


## Returns whether the session has resumed or failed since.
func has_ended() -> bool:
	return _return_msec >= 0 or not SyncedSession.is_joined()


func judge(report: _Report) -> void:
	if not has_slept():
		report.add(_Report.SKIP, "Sleep", "the game was not suspended, which is normal on a PC")
		return
	var sleep := "%s sleep of %.0f s" % ["an announced" if _was_announced else "an unannounced", _longest_pause]
	if _return_msec < 0 or SyncedSession.get_player_id() != _player_id:
		report.add(_Report.FAIL, "Sleep", "the session has not returned from %s (%s)" % [sleep, SyncedSession.get_error_code()],
				"Attach this report to a bug.")
	elif _return_msec > _RETURN_MSEC_MAX or not _was_announced:
		report.add(_Report.WARN, "Sleep", "the session has returned in %d ms from %s" % [_return_msec, sleep],
				"Other players may have to wait for this one. Attach this report to a bug.")
	else:
		report.add(_Report.PASS, "Sleep", "the session has returned in %d ms from %s" % [_return_msec, sleep])


func _on_session_lost(code: String, _message: String) -> void:
	if code == "suspended" and not has_slept():
		_woke_msec = Time.get_ticks_msec()


func _on_session_resumed() -> void:
	if has_slept() and _return_msec < 0:
		_return_msec = Time.get_ticks_msec() - _woke_msec
