extends VBoxContainer
## Asks for the reason of a report or a kick, and sends it. A stray click thus harms nobody.

## Emitted with a text for the player.
signal status_changed(text: String)
## Emitted when a kick with a ban has been sent.
signal banned(player_id: int)

const REASONS: Array[String] = ["Harassment", "Hate speech", "Sexual content", "Cheating", "Other"]
## The duration that the check box names. In some rooms, a host cannot ban for longer.
const BAN_SECONDS := 3600
## What remains of a kick's 95 bytes after the longest of the [constant REASONS].
const _DETAILS_LENGTH_OF_KICK := 79
const _DETAILS_LENGTH_OF_REPORT := 120
## What the player reads for each result of [method SyncedSessionModeration.report_player].
const OUTCOMES: Dictionary[String, String] = {
	"stored": "Your report has been sent. The player is not told.",
	"no_operator": "A player hosts this game, so there is nobody to report to. You can still block.",
	"too_many": "You have sent too many reports. Try again later.",
	"unknown_player": "It is too late to report this player.",
	"unavailable": "The report could not be sent. Try again.",
}

var _player_id := 0
var _is_kick := false
var _reasons := ButtonGroup.new()


func _ready() -> void:
	for reason in REASONS:
		var button := Button.new()
		button.name = reason
		button.text = reason
		button.toggle_mode = true
		button.button_group = _reasons
		button.focus_mode = Control.FOCUS_NONE  # The details keep their caret.
		button.size_flags_horizontal = Control.SIZE_EXPAND_FILL
		%Reasons.add_child(button)
	%Send.pressed.connect(_send)
	%Cancel.pressed.connect(hide)


## Shows the empty form. It stays if the player leaves, who can still be reported or banned.
func ask(player_id: int, player_name: String, is_kick: bool) -> void:
	_player_id = player_id
	_is_kick = is_kick
	var question := "Why are you kicking %s?" if is_kick else "Why are you reporting %s?"
	%Question.text = tr(question) % player_name.strip_escapes()
	%Reasons.get_child(-1).button_pressed = true
	%Details.clear()
	%Details.max_length = _DETAILS_LENGTH_OF_KICK if is_kick else _DETAILS_LENGTH_OF_REPORT
	%Ban.visible = is_kick
	# A kick alone does nothing to a player who has left.
	%Ban.disabled = player_id not in SyncedSession.get_players()
	%Ban.button_pressed = %Ban.disabled
	%Send.text = "Kick" if is_kick else "Send report"
	status_changed.emit("")
	show()
	%Details.grab_focus()


func _send() -> void:
	var chosen := _reasons.get_pressed_button().get_index()
	var parts := PackedStringArray([REASONS[chosen]] if chosen < REASONS.size() - 1 else [])
	if %Details.text.strip_edges():
		parts.append(%Details.text.strip_edges())
	var reason := ": ".join(parts)
	hide()
	if not _is_kick:
		status_changed.emit("Sending the report…")
		var was_joined := SyncedSession.is_joined()
		var outcome: String = await SyncedSession.moderation.report_player(_player_id, reason)
		# The reason for which a session has ended matters more.
		if not was_joined or SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
			status_changed.emit(OUTCOMES[outcome])
	elif SyncedSession.moderation.can_kick_player(_player_id):
		SyncedSession.moderation.kick_player(_player_id, reason, BAN_SECONDS if %Ban.button_pressed else 0)
		if %Ban.button_pressed:
			banned.emit(_player_id)
	else:
		status_changed.emit("You can no longer kick this player.")
