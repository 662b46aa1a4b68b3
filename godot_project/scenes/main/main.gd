extends Node3D
## Starts the session, spawns this player's avatar, and attaches an input controller or a bot to it.

const AVATAR := "res://scenes/avatar/avatar.tscn"
const XR_INPUT := preload("res://scenes/player/xr_input.tscn")
## The players' starting distance from the tower.
const PLACE_METERS := 4.5
const FIRST_PLACE_RADIANS := 0.3
## The golden angle, which spreads any number of players evenly around the tower.
const PLACE_STEP_RADIANS := 2.4
const EXIT_FAILED := 1
const EXIT_USAGE := 2

var _arguments := Arguments.from_command_line()
var _is_joined := false

@onready var _hud: Hud = $Hud
@onready var _avatar_spawner: SyncedSpawner = $AvatarSpawner
@onready var _starter: SessionStarter = $SessionStarter
@onready var _portal: Portal = $Portal


func _ready() -> void:
	if not _arguments.problem.is_empty():
		printerr("%s\n%s" % [_arguments.problem, Arguments.HELP])
		get_tree().quit(EXIT_USAGE)
		return
	_show_yard()
	SyncedSession.session_joined.connect(_on_session_joined)
	SyncedSession.session_failed.connect(_on_session_failed)
	SyncedSession.session_lost.connect(func(_code: String, message: String) -> void: print("session lost: %s" % message))
	_starter.gave_up.connect(_on_gave_up)
	_starter.start(_arguments)


func _on_session_joined(player_id: int) -> void:
	if _starter.is_creating_night:
		return
	_is_joined = true
	($Night as Night).is_shown = Portal.is_night()
	_portal.show_destination(_starter.has_rooms())
	print("joined as player %d%s" % [player_id, ", hosting at %s" % SyncedSession.get_invite_url() if SyncedSession.is_hosting() else ""])
	var avatar := _find_own_avatar()
	if avatar == null and SyncedSession.is_changing_room():
		avatar = _spawn_avatar(_portal.exit_place)
		avatar.head.transform = _portal.exit_head
	elif avatar == null:
		avatar = _spawn_avatar(_starting_place(player_id))
	if avatar == null:
		get_tree().quit(EXIT_FAILED)
	elif _arguments.is_bot():
		_start_bot(avatar)
	else:
		_start_player(avatar)


## The session has ended permanently, and all spawned nodes have been removed.
func _on_session_failed(_code: String, reason: String) -> void:
	if not _is_joined:
		return
	_is_joined = false
	_show_yard()
	_on_gave_up(reason)
	if _arguments.leaves_place_open():
		_starter.start(_arguments)


func _on_gave_up(reason: String) -> void:
	printerr("no session: %s" % reason)
	_hud.show_message("No session: %s" % reason)
	if _arguments.is_bot():
		get_tree().quit(EXIT_FAILED)


func _show_yard() -> void:
	($Yard/Camera3D as Camera3D).make_current()


## A player who restarts the game after a crash still has an avatar.
func _find_own_avatar() -> Avatar:
	for avatar: Avatar in $Avatars.get_children():
		if avatar.synced.is_owner():
			return avatar
	return null


func _starting_place(player_id: int) -> Transform3D:
	var angle := FIRST_PLACE_RADIANS + PLACE_STEP_RADIANS * (player_id - 1)
	var place := ($Yard/Tower as Tower).position + Vector3(sin(angle), 0.0, cos(angle)) * PLACE_METERS
	return Transform3D(Basis(Vector3.UP, angle), place)


func _spawn_avatar(place: Transform3D) -> Avatar:
	var player_id := SyncedSession.get_player_id()
	var player_name := _arguments.player_name
	return _avatar_spawner.spawn(AVATAR, {
		"transform": place,
		"player_id": player_id,
		"display_name": player_name if not player_name.is_empty() else "Player %d" % player_id,
		"activity": "playing" if _arguments.is_bot() else "",
		"is_synthetic": _arguments.is_synthetic,
	}) as Avatar


## The input controller is a child of the avatar, so that both are freed together.
func _start_player(avatar: Avatar) -> void:
	_portal.avatar = avatar
	if XrInput.is_available():
		avatar.add_child(XR_INPUT.instantiate())
		return
	var desktop := DesktopInput.new(avatar)
	desktop.moves_trackers = not _arguments.is_synthetic
	desktop.pointed_at.connect(_hud.show_target)
	avatar.add_child(desktop)


func _start_bot(avatar: Avatar) -> void:
	var bot := Bot.new(avatar, _arguments)
	bot.finished.connect(_leave_and_quit)
	avatar.add_child(bot)
	bot.run()


func _leave_and_quit(exit_code: int) -> void:
	SyncedSession.leave()
	await get_tree().process_frame
	get_tree().quit(exit_code)
