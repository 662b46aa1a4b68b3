extends Logger
## Fails a player's test when its game prints an error that the test does not expect.

const Verdict := preload("res://addons/synced_node/testing/verdict.gd")

## Errors are printed from any thread.
static var _lock := Mutex.new()
## Whether each expected text has been printed.
static var _expected: Dictionary[String, bool] = {}


## From now on, allows the errors that contain [param text].
static func expect(text: String) -> void:
	_lock.lock()
	_expected[text] = false
	_lock.unlock()


## Returns the expected texts that no error has contained.
static func missing() -> Array[String]:
	_lock.lock()
	var texts: Array[String] = _expected.keys().filter(
		func(text: String) -> bool: return not _expected[text]
	)
	_lock.unlock()
	return texts


func _log_error(
	_function: String,
	_file: String,
	_line: int,
	code: String,
	rationale: String,
	_editor_notify: bool,
	error_type: int,
	_backtraces: Array[ScriptBacktrace]
) -> void:
	var is_allowed := error_type == ERROR_TYPE_WARNING
	_lock.lock()
	for text: String in _expected:
		if text in code or text in rationale:
			_expected[text] = true
			is_allowed = true
	_lock.unlock()
	if not is_allowed:
		Verdict.record_failure()
