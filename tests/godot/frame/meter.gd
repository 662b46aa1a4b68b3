extends Node
## Measures the processor time of the main thread, in milliseconds. Needs Linux.

## The mean time of a frame in the last call of [method watch].
var frame_msec := NAN
## The frames per second in that call.
var fps := NAN

var _worst_msec := 0.0
var _frame_began_msec := 0.0


func watch(seconds: float) -> void:
	await get_tree().process_frame
	var began_usec := Time.get_ticks_usec()
	var first_frame := Engine.get_process_frames()
	var used := _used_msec()
	while Time.get_ticks_usec() < began_usec + seconds * 1e6:
		await get_tree().process_frame
	var frames := Engine.get_process_frames() - first_frame
	frame_msec = (_used_msec() - used) / frames
	fps = frames * 1e6 / (Time.get_ticks_usec() - began_usec)


## Begins to look for the longest frame.
func begin_worst() -> void:
	_worst_msec = 0.0
	_frame_began_msec = _used_msec()
	get_tree().process_frame.connect(_end_frame)


## Returns the time of the longest frame since [method begin_worst].
func end_worst() -> float:
	get_tree().process_frame.disconnect(_end_frame)
	return _worst_msec


## Returns the median time that [param action] adds to its own frame and the next one, which includes
## any work that it defers.
func added_msec(action: Callable, repetitions: int) -> float:
	var times: Array[float] = []
	for repetition in repetitions:
		var idle: float = await _two_frames_msec(func() -> void: pass)
		times.append(await _two_frames_msec(action) - idle)
	return _median(times)


## Returns the median time of some calls of [param action], one in each frame.
func median_msec(action: Callable) -> float:
	var times: Array[float] = []
	for repetition in 15:
		await get_tree().process_frame
		# The first reading of a frame is slower. The next two tell what a reading takes.
		_used_msec()
		var first := _used_msec()
		var used := _used_msec()
		action.call()
		times.append(_used_msec() - used - (used - first))
	return _median(times)


func _end_frame() -> void:
	var used := _used_msec()
	_worst_msec = maxf(_worst_msec, used - _frame_began_msec)
	_frame_began_msec = used


func _median(times: Array[float]) -> float:
	times.sort()
	return times[times.size() >> 1]


func _two_frames_msec(action: Callable) -> float:
	await get_tree().process_frame
	var used := _used_msec()
	action.call()
	for frame in 2:
		await get_tree().process_frame
	return _used_msec() - used


func _used_msec() -> float:
	# The kernel updates the figure only at its own ticks, and when the thread sleeps.
	OS.delay_usec(1)
	var line := FileAccess.open("/proc/thread-self/schedstat", FileAccess.READ).get_line()
	return line.get_slice(" ", 0).to_int() / 1e6
