class_name Hud
extends CanvasLayer
## Shows the room's code, the connection, the object under the crosshair, and the controls.

const CONTROLS := "WASD  walk      Left button  use, grab, throw      Right button  draw      Q  wave      M  microphone      Esc  menu"

@export var player: Player
@export var menu: Menu


func _ready() -> void:
	SyncedSession.player_joined.connect(_on_player_joined)


func _process(_delta: float) -> void:
	%Status.visible = not menu.visible
	%Crosshair.visible = not menu.visible
	%Target.visible = not menu.visible
	%Dot.self_modulate = Color("5fd7c5") if SyncedSession.get_state() == SyncedSession.STATE_JOINED else Color("f2a65a")
	%State.text = "Room %s" % SyncedSession.get_room_code() if SyncedSession.get_room_code() else "Local game"
	%Details.text = "%d here   ·   %.0f ms   ·   microphone %s" % [SyncedSession.get_players().size(),
			SyncedSession.get_round_trip_msec(), _describe_microphone()]
	if not SyncedSession.is_joined() and menu.visible:
		%Keys.text = Arguments.value("--hint", "Start a game, or join a friend's")
	elif menu.visible:
		%Keys.text = "Esc  back to the game"
	else:
		%Keys.text = CONTROLS if Input.mouse_mode == Input.MOUSE_MODE_CAPTURED else "Click to play"


func show_target(hint: String) -> void:
	%Target.text = hint


func _on_player_joined(player_id: int, player_name: String) -> void:
	if player_id > SyncedSession.get_player_id():
		player.tell("%s has joined" % player_name)


func _describe_microphone() -> String:
	if SyncedSession.voice.microphone_muted:
		return "off"
	var has_voice := player.avatar != null and player.avatar.voice != null
	return "on" if has_voice and player.avatar.voice.get_microphone_error().is_empty() else "unavailable"
