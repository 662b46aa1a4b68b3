extends Button
## Mutes this player's microphone, and says why it is off if that is not the player's choice.


func _process(_delta: float) -> void:
	if not get_parent_control().is_visible_in_tree():
		return
	var voice := SyncedSession.voice.get_own_voice()
	set_pressed_no_signal(SyncedSession.voice.microphone_muted)
	visible = voice != null or button_pressed
	if button_pressed:
		text = "Unmute microphone"
	elif voice != null and voice.microphone_muted:
		text = "Muted by the game"
	elif voice != null and voice.get_microphone_error() in ["input_disabled", "permission_denied", "no_device"]:
		text = "No microphone"
	else:
		text = "Mute microphone"


func _toggled(is_muted: bool) -> void:
	SyncedSession.voice.microphone_muted = is_muted
