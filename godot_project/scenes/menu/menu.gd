class_name Menu
extends CanvasLayer
## Shows the addon's lobby: on the screen, or on a panel in front of a player with a headset.

const Lobby := preload("res://addons/synced_node/lobby/lobby.gd")
const FLAT := preload("res://addons/synced_node/lobby/lobby.tscn")
const PANEL := preload("res://addons/synced_node/lobby/lobby_3d.tscn")
## A hosting game runs the rules itself. A dedicated server gets the same files with `--mod`.
const MODS: Array[String] = ["res://mods/cards.elf", "res://mods/score.elf"]
const PANEL_OFFSET := Vector3(0.0, -0.1, -1.1)

@export var player: Player

var lobby: Lobby

var _panel: Node3D


func _ready() -> void:
	if XRServer.primary_interface != null:
		_add_panel()
	else:
		_add_flat()
	lobby.room_options = {players_max = 8}
	lobby.host_options = {mods = MODS}
	if Arguments.has("--server"):
		lobby.connection_options = {server_url = Arguments.value("--server")}
	lobby.room_entered.connect(_on_room_entered)
	lobby.room_exited.connect(func() -> void: _open(not SyncedSession.is_changing_room()))
	SyncedSession.session_failed.connect(_open.bind(true).unbind(2))


func _unhandled_input(event: InputEvent) -> void:
	if event.is_action_pressed(&"ui_cancel"):
		_toggle()
	elif event.is_action_pressed(&"mute"):
		_toggle_microphone()


func _add_flat() -> void:
	lobby = FLAT.instantiate()
	add_child(lobby)
	lobby.set_anchors_and_offsets_preset(Control.PRESET_CENTER)
	lobby.custom_minimum_size = Vector2(1100, 540)
	lobby.self_modulate.a = 0.88


func _add_panel() -> void:
	_panel = PANEL.instantiate()
	for controller: XRController3D in [player.get_node(^"Left"), player.get_node(^"Right")]:
		_panel.controllers.append(controller)
		controller.button_pressed.connect(_on_button_pressed)
	player.add_child(_panel)
	_panel.position = player.camera.position + PANEL_OFFSET
	lobby = _panel.lobby


func _on_button_pressed(button: String) -> void:
	if button == "by_button":
		_toggle()
	elif button == "ax_button":
		_toggle_microphone()


func _on_room_entered(code: String) -> void:
	_open(false)
	if code and SyncedSession.get_players().size() == 1 and not SyncedSession.is_changing_room():
		player.tell("Friends can join with the code %s" % code)


func _toggle() -> void:
	_open(not visible or not SyncedSession.is_joined())


func _toggle_microphone() -> void:
	SyncedSession.voice.microphone_muted = not SyncedSession.voice.microphone_muted
	player.tell("Microphone off" if SyncedSession.voice.microphone_muted else "Microphone on")


func _open(is_open: bool) -> void:
	visible = is_open
	if is_open:
		Input.mouse_mode = Input.MOUSE_MODE_VISIBLE
	if _panel == null:
		return
	if is_open:
		_panel.popup()
	else:
		_panel.hide()
