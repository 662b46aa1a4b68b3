extends RefCounted
## Starts the processes of one test, and lets them run by themselves.

const _POLL_MSEC := 50


## Returns the options that a game's Godot needs.
func get_engine_options() -> PackedStringArray:
	return PackedStringArray()


## Calls [param start], which starts a process and returns its ID, or -1. [param player] is 0 for
## the server.
func launch(_player: int, start: Callable) -> int:
	return start.call()


## Ends a process at once, if it still runs.
func kill(process: int) -> void:
	if process > 0 and OS.is_process_running(process):
		OS.kill(process)


func get_ticks_msec() -> int:
	return Time.get_ticks_msec()


## Lets a moment pass. Returns why the test has failed meanwhile, or an empty string.
func advance() -> String:
	OS.delay_msec(_POLL_MSEC)
	return ""


## Returns the words that tell how far a process has come, if that is known.
func locate(_process: int) -> String:
	return ""


## Returns the words that identify this run, if it can be repeated.
func describe() -> String:
	return ""
