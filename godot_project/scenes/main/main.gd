class_name Main
extends Node3D
## Connects the player, the menu and the shared world.

const WORLD := preload("res://scenes/world/world.tscn")
const NAMES: Array[String] = ["Ada", "Ben", "Cleo", "Dev", "Emi", "Finn", "Gus", "Hana", "Ivo", "Juno", "Kai", "Lena"]
## Where the players start around the card table, in the order in which they join.
const START_DEGREES: Array[float] = [0.0, 180.0, 90.0, 270.0, 45.0, 225.0, 135.0, 315.0]
const START_METERS := 1.35

@onready var player: Player = $Player
@onready var menu: Menu = $Menu


func _ready() -> void:
	SyncedSession.player_name = Arguments.value("--name", NAMES.pick_random())
	SyncedSession.session_joined.connect(_on_session_joined)
	SyncedSession.session_left.connect(_reset_world)
	SyncedSession.session_failed.connect(_reset_world.unbind(2))
	SyncedSession.mutation_rejected.connect(_on_mutation_rejected)
	player.world = $World
	SyncedSession.voice.microphone_muted = Arguments.has("--muted")
	if Arguments.has("--side"):
		_fill_half_of_screen(Arguments.value("--side") == "right")
	if Arguments.has("--bot"):
		add_child(load("res://tools/bot/bot.gd").new())
	elif XRServer.primary_interface != null:
		get_viewport().use_xr = true
	else:
		var controls := DesktopControls.new()
		controls.name = "DesktopControls"
		controls.pointed_at.connect(($Hud as Hud).show_target)
		player.add_child(controls)
		menu.visibility_changed.connect(func() -> void: controls.set_process(not menu.visible))
		controls.set_process(false)


func _fill_half_of_screen(is_right: bool) -> void:
	var screen := DisplayServer.screen_get_usable_rect()
	var size := Vector2i(Vector2(0.5, 0.32) * screen.size.x).min(screen.size)
	get_window().size = size
	get_window().position = screen.get_center() - Vector2i(0 if is_right else size.x, size.y >> 1)


func _on_session_joined(player_id: int) -> void:
	if not SyncedSession.is_changing_room():
		var turned := Basis(Vector3.UP, deg_to_rad(START_DEGREES[posmod(player_id - 1, START_DEGREES.size())]))
		player.transform = Transform3D(turned, turned.z * START_METERS)


func _on_mutation_rejected(_sequence: int, code: String, message: String) -> void:
	if code == "against_rules":
		player.tell(message)


## A new room takes its state from its first player, who must not bring that of the last room.
func _reset_world() -> void:
	remove_child(player.world)
	player.world.queue_free()
	player.world = WORLD.instantiate()
	add_child(player.world)
