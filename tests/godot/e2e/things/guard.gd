extends Thing
## Walks on its authority, and notes how it has moved on this screen.

var steps_back := 0
var longest_stop_msec := 0

var _shown_x := 0.0
var _moved_msec := 0


func _process(delta: float) -> void:
	if synced.is_authority():
		position.x += delta
	if position.x != _shown_x:
		steps_back += int(position.x < _shown_x - 0.001)
		longest_stop_msec = maxi(longest_stop_msec, SyncedSession._get_ticks_usec() / 1000 - _moved_msec)
		_moved_msec = SyncedSession._get_ticks_usec() / 1000
		_shown_x = position.x
