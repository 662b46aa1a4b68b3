extends HBoxContainer
## One player in the lobby's list.

signal report_pressed
signal kick_pressed
signal changed

## [code]0[/code] for a blocked player who has not been in this session.
var player_id := 0
var identity := ""
var player_name := ""
## Whether the player was banned from this list.
var is_banned := false
var is_own := false
## The time at which the player left, or [code]-1[/code].
var left_usec := -1

var _is_present := false
var _joined_usec := SyncedSession._get_ticks_usec()


func _ready() -> void:
	$Name.text = player_name.strip_escapes()
	$Volume.value_changed.connect(_on_volume_changed)
	$Block.toggled.connect(_on_block_toggled)
	$Report.pressed.connect(report_pressed.emit)
	$Kick.pressed.connect(_on_kick_pressed)


func _process(_delta: float) -> void:
	if is_visible_in_tree():
		var is_speaking := _is_present and SyncedSession.voice.is_player_speaking(player_id)
		$Speaking.text = "Speaking" if is_speaking else ""
		$Name.self_modulate = $Speaking.get_theme_color(&"font_color") if is_speaking else Color.WHITE


func update(is_present: bool, is_identity_blocked: bool) -> void:
	_is_present = is_present
	var is_blocked := SyncedSession.moderation.is_player_blocked(player_id) if is_present else is_identity_blocked
	# A label of its own, so that no name can imitate it.
	$Role.text = "You" if is_own else "Gone" if not is_present else "Host" if player_id == SyncedSession.get_host_id() else ""
	for control: Control in [$VolumeTitle, $Volume, $Block, $Report, $Kick]:
		control.visible = not is_own
	if is_own:
		return
	$Volume.editable = is_present and not is_blocked
	$Volume.set_value_no_signal(SyncedSession.voice.get_player_volume(player_id) if $Volume.editable else 0.0)
	_show_volume()
	$Block.set_pressed_no_signal(is_blocked)
	$Block.text = "Unblock" if is_blocked else "Block"
	$Block.disabled = not is_present and identity.is_empty()
	$Report.disabled = player_id == 0
	var offers_unban := is_banned and not is_present
	$Kick.text = "Unban" if offers_unban else "Kick" if is_present else "Ban"
	$Kick.disabled = not (SyncedSession.is_joined() and (offers_unban or SyncedSession.moderation.can_kick_player(player_id)))


func mark_departed() -> void:
	if left_usec < 0:
		left_usec = SyncedSession._get_ticks_usec()


## Returns how long a player who has left was listed as present.
func get_stay_usec() -> int:
	return left_usec - _joined_usec


func _show_volume() -> void:
	$VolumeTitle.text = tr("Volume %d%%") % roundi($Volume.value * 100.0)


func _on_volume_changed(volume: float) -> void:
	SyncedSession.voice.set_player_volume(player_id, volume)
	_show_volume()


func _on_block_toggled(is_blocked: bool) -> void:
	if _is_present:
		SyncedSession.moderation.set_player_blocked(player_id, is_blocked)
	else:
		SyncedSession.moderation.set_player_blocked(identity, is_blocked)
	changed.emit()


func _on_kick_pressed() -> void:
	if _is_present or not is_banned:
		kick_pressed.emit()
	else:
		SyncedSession.moderation.unban_player(player_id)
		is_banned = false
		changed.emit()
