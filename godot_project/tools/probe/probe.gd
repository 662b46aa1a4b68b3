extends Node3D
## An empty scene in which scripts/demo measures delays. The player with [code]--measures[/code]
## watches the other one's hand, prints its medians in microseconds, and quits.

const WARM_UP_SEC := 1.0
const FRAMES := 120

## A confirmed property, whose changes are timed.
var frames := 0


func _ready() -> void:
	var avatars := SyncedAvatar.new()
	avatars.name = "Avatars"
	avatars.voice_enabled = false
	add_child(avatars)
	SyncedSession.connect_to_server(Arguments.value("--server"))
	if not Arguments.has("--measures"):
		return
	while avatars.get_avatars().size() < 2:
		await get_tree().process_frame
	await get_tree().create_timer(WARM_UP_SEC).timeout
	for avatar in avatars.get_avatars():
		if not avatar.is_local():
			await _measure(avatar.right_hand.get_node(^"SyncedNode"))
	get_tree().quit()


func _measure(hand: SyncedNode) -> void:
	var ages := PackedInt64Array()
	while frames < FRAMES:
		# A timer fires after the frame's poses were applied.
		await get_tree().create_timer(0.0).timeout
		ages.append(SyncedSession.get_session_time_usec() - hand.get_shown_time_usec())
		frames += 1
	ages.sort()
	print("medians [%d, %d]" % [ages[ages.size() >> 1], SyncedSession.debug.get_stats().client.confirm.p50_us])
