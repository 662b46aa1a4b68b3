extends Node
## Calls the host, which answers each call at once.

## Half of each round trip, in microseconds.
var latencies: Array[int] = []


func _ready() -> void:
	# Short frames, so that their phase does not hide a difference of a millisecond.
	Engine.max_fps = 0
	OS.low_processor_usage_mode_sleep_usec = 250


## Makes a burst of calls in one frame, 60 times per second.
func measure(method: StringName, size: int, burst: int, bursts: int) -> void:
	latencies.clear()
	var bytes := PackedByteArray(range(size))
	for _burst in bursts:
		for _call in burst:
			rpc_id(1, method, Time.get_ticks_usec(), bytes)
		await get_tree().create_timer(1.0 / 60).timeout
	await get_tree().create_timer(0.1).timeout


@rpc("any_peer", "reliable")
func reliable(sent_usec: int, bytes: PackedByteArray) -> void:
	_receive(&"reliable", sent_usec, bytes)


@rpc("any_peer", "unreliable")
func unreliable(sent_usec: int, bytes: PackedByteArray) -> void:
	_receive(&"unreliable", sent_usec, bytes)


func _receive(method: StringName, sent_usec: int, bytes: PackedByteArray) -> void:
	if multiplayer.is_server():
		rpc_id(multiplayer.get_remote_sender_id(), method, sent_usec, bytes)
	else:
		latencies.append((Time.get_ticks_usec() - sent_usec) >> 1)
