class_name HandAges
extends Node
## Records in each frame how old the other players' hands are. All times are in milliseconds.

## For each owner, the system's time minus the session time of the shown hand.
var ages: Dictionary[int, Array] = {}
## This player's session time minus the system's time.
var clock_leads: Array[float] = []
var frame_times: Array[float] = []

var _hands: Array
var _last := 0.0


func _init(hands: Array) -> void:
	name = "HandAges"
	_hands = hands.filter(func(hand: Thing) -> bool: return not hand.synced.is_owner())


func _process(_delta: float) -> void:
	var now := Time.get_unix_time_from_system() * 1e3
	clock_leads.append(SyncedSession.get_session_time_usec() / 1e3 - now)
	if _last > 0.0:
		frame_times.append(now - _last)
	_last = now
	for hand: Thing in _hands:
		ages.get_or_add(hand.synced.get_owner_id(), []).append(now - hand.synced.get_shown_time_usec() / 1e3)
