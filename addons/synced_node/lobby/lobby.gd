extends PanelContainer
## A menu that creates, lists and joins rooms. To restyle it, copy this folder into your project.
##
## The server is named by the project setting [code]synced_node/rooms/server_url[/code]. See
## [code]docs/rooms.md[/code].

## Emitted when the player has entered a room. The lobby then shows the room's code.
signal room_entered(code: String)
## Emitted when the player has left the room, or has lost it.
signal room_exited

const Keyboard := preload("keyboard.gd")
const CODE_LETTERS := "BCDFGHJKLMNPQRSTVWXZ"
## What the player reads for each code of [method SyncedSession.get_fault].
const MESSAGES: Dictionary[String, String] = {
	"malformed_code": "A code has six letters, and no vowels.",
	"room_not_found": "No room has this code.",
	"room_closed": "The room has been closed.",
	"wrong_password": "Enter the room's password, and try again.",
	"kicked": "You were removed from the room.",
	"banned": "You are banned from this server.",
	"full": "The room is full.",
	"other_version": "The room or the server needs another version of the game.",
	"too_many_attempts": "Too many attempts. Try again in a minute.",
	"too_many_rooms": "No more rooms can be created. Join a room, or try again later.",
	"room_not_allowed": "You are not allowed to join or create this room.",
	"rooms_disabled": "This server has no rooms.",
	"rooms_unavailable": "The server is busy. Try again.",
	"invalid_option": "The name or the password is too long, or the game has no valid server.",
	"unreachable": "The server cannot be reached.",
	"timed_out": "The server does not respond.",
}

## Options for every room that the player creates, such as [code]players_max[/code].
@export var room_options: Dictionary = {}
## Selects the rooms for the list and for quick match.
@export var filter: Dictionary = {}
## Options for every connection, such as [code]token[/code] or [code]server_url[/code].
@export var connection_options: Dictionary = {}

var _is_in_room := false

@onready var _code: LineEdit = %Code
@onready var _password: LineEdit = %Password
@onready var _status: Label = %Status
@onready var _keyboard: Keyboard = %Keyboard


func _ready() -> void:
	%Create.pressed.connect(_create)
	%QuickMatch.pressed.connect(_quick_match)
	%Join.pressed.connect(func() -> void: _join(_code.text))
	%Refresh.pressed.connect(refresh)
	%Leave.pressed.connect(SyncedSession.leave)
	_code.text_submitted.connect(_join)
	_code.focus_entered.connect(_keyboard.type_into.bind(_code, CODE_LETTERS))
	for field: LineEdit in [%RoomName, _password]:
		field.focus_entered.connect(_keyboard.type_into.bind(field))
	_keyboard.type_into(_code, CODE_LETTERS)

	SyncedSession.session_joined.connect(_update.unbind(1))
	SyncedSession.session_left.connect(_update)
	SyncedSession.session_failed.connect(_on_session_failed)
	SyncedSession.session_lost.connect(_status.set_text.bind("Reconnecting…").unbind(1))
	SyncedSession.session_resumed.connect(_status.set_text.bind(""))
	SyncedSession.player_joined.connect(_show_players.unbind(2))
	SyncedSession.player_left.connect(_show_players.unbind(1))
	SyncedSession.room_list_failed.connect(_show_error)
	_update()


## Fetches the list of public rooms.
func refresh() -> void:
	if %Refresh.disabled:
		return
	%Refresh.disabled = true
	var options := {}
	for key: String in ["server_url", "token", "fingerprint", "ca_file", "timeout_msec"]:
		if connection_options.has(key):
			options[key] = connection_options[key]
	var rooms: Array = await SyncedSession.list_rooms(filter, options)
	%Refresh.disabled = false
	for row in %Rooms.get_children():
		row.queue_free()
	for room: Dictionary in rooms:
		%Rooms.add_child(_room_row(room))
	%NoRooms.visible = rooms.is_empty()


func _room_row(room: Dictionary) -> Button:
	var row := Button.new()
	var lock := " (password)" if room.has_password else ""
	row.text = "%d/%d%s   %s" % [room.players, room.players_max, lock, room.name if room.name else room.code]
	row.auto_translate_mode = Node.AUTO_TRANSLATE_MODE_DISABLED
	row.alignment = HORIZONTAL_ALIGNMENT_LEFT
	row.text_overrun_behavior = TextServer.OVERRUN_TRIM_ELLIPSIS
	row.custom_minimum_size.y = 52
	row.pressed.connect(_join.bind(room.code))
	return row


func _create() -> void:
	var chosen := {name = %RoomName.text, public = %Public.button_pressed, password = _password.text}
	_enter(SyncedSession.create_room.bind(chosen.merged(room_options).merged(connection_options)))


func _join(code: String) -> void:
	_enter(SyncedSession.join_room.bind(code, {password = _password.text}.merged(connection_options)))


func _quick_match() -> void:
	_enter(SyncedSession.quick_match.bind(filter, room_options.merged(connection_options)))


func _enter(request: Callable) -> void:
	if SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		return
	_status.text = "Connecting…"
	# An invalid option is the only failure without session_failed.
	if not await request.call() and SyncedSession.get_fault() == "invalid_option":
		_show_error("invalid_option", "")


func _on_session_failed(reason: String) -> void:
	_show_error(SyncedSession.get_fault(), reason)
	if SyncedSession.get_fault() == "wrong_password":
		_password.grab_focus()
	if _is_in_room:
		_update()


func _show_error(code: String, reason: String) -> void:
	_status.text = MESSAGES.get(code, reason)


## Shows the menu or the room, whichever fits the session.
func _update() -> void:
	var was_in_room := _is_in_room
	_is_in_room = SyncedSession.is_joined()
	%Menu.visible = not _is_in_room
	%Room.visible = _is_in_room
	if SyncedSession.get_fault().is_empty():
		_status.text = ""
	if _is_in_room:
		var code := SyncedSession.get_room_code()
		%RoomCode.text = "%s %s" % [code.left(3), code.right(3)]
		_show_players()
		if not was_in_room:
			room_entered.emit(code)
	else:
		# Deferred, so that a parent's _ready() can still set the options.
		refresh.call_deferred()
		if was_in_room:
			room_exited.emit()


func _show_players() -> void:
	%Players.text = ", ".join(SyncedSession.get_players().values())
