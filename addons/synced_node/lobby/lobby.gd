extends PanelContainer
## A menu with Play, Create and Join, for rooms and for games on the local network. In a room, it
## lists the players, with mute, volume, block, report and kick. To restyle it, copy this
## folder into your project.
##
## The server is named by the project setting [code]synced_node/rooms/server_url[/code]. See
## [code]docs/rooms.md[/code] and [code]docs/local_network.md[/code].

## Emitted when the player has entered a room. The lobby then shows the room's code, which is
## empty in a game on the local network.
signal room_entered(code: String)
## Emitted when the player has left the room, or has lost it.
signal room_exited

## A player who was removed also sees the players of that session, and can report them.
enum _Notice { NONE, REFUSED, REMOVED }

const _Keyboard := preload("keyboard.gd")
const _LanMatch := preload("lan_match.gd")
## The [member connection_options] that also apply to a game that anyone may have announced. The
## token is not among them, because such a host could use it to pose as the player.
const _DIRECT_OPTIONS: Array[String] = ["player_name", "identity", "mods", "allow_unverified"]
const _DEFAULT_NAME := "Player"
const _CODE_LETTERS := "BCDFGHJKLMNPQRSTVWXZ"
## What the player reads for each code of [method SyncedSession.get_error_code].
const MESSAGES: Dictionary[String, String] = {
	"malformed_code": "A code has six letters, and no vowels.",
	"malformed_url": "Enter the host's IP address, or paste the whole invitation.",
	"malformed_invitation": "The invitation is incomplete or damaged. Copy all of it again.",
	"cannot_host": "The game cannot be hosted on this device.",
	"host_has_password": "A hosted game cannot have a password. Clear it, or create a room.",
	"room_not_found": "No room has this code.",
	"room_closed": "The room has been closed.",
	"wrong_password": "Enter the room's password, or none if it has none, and try again.",
	"foreign_server": "This invitation is for another server, which gets no password from this game.",
	"kicked": "You were removed from the room.",
	"banned": "You are banned.",
	"expired": "You were away for too long.",
	"displaced": "Another player has taken your place while you were away.",
	"full": "The room is full.",
	"overloaded": "The server is overloaded. Try again in a minute.",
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
## Selects the rooms for the list and for [i]Play[/i].
@export var filter: Dictionary = {}
## Options for every connection, such as [code]token[/code] or [code]server_url[/code].
@export var connection_options: Dictionary = {}
## Whether the lobby finds and hosts games on the local network. If no server is set, it then shows
## nothing about rooms.
@export var local_network := true
## Options for [method SyncedSession.host], such as [code]lan_name[/code] or [code]port[/code].
@export var host_options: Dictionary = {}
## Whether the lobby shows keys to click. Disable it if players have a keyboard.
@export var show_keyboard := true

var _is_in_room := false
var _notice := _Notice.NONE
## The status that [method _show_interruption] has set last.
var _interruption := ""
## The factor by which [method _fit_window] has scaled the lobby.
var _fit := 1.0

@onready var _code: LineEdit = %Code
## The page of the menu that is shown outside a room.
@onready var _page: Control = %Home
## The field that was last used. Joining has its own, or its text would lock the next created room.
@onready var _password: LineEdit = %Password
@onready var _status: Label = %Status
@onready var _keyboard: _Keyboard = %Keyboard
@onready var _lan_match: _LanMatch = %LanMatch


func _ready() -> void:
	%Play.pressed.connect(_clear_room_settings)
	%Play.pressed.connect(_play)
	%Create.pressed.connect(_clear_room_settings)
	%Create.pressed.connect(_create)
	%CreateRoom.pressed.connect(_create)
	%Join.pressed.connect(_open.bind(%JoinPage))
	%Join.pressed.connect(refresh)
	%More.pressed.connect(_open.bind(%Options))
	%Back.pressed.connect(_open.bind(%Home))
	%Enter.pressed.connect(func() -> void: _join(_code.text))
	%JoinPassword.text_submitted.connect(%Enter.pressed.emit.unbind(1))
	%Refresh.pressed.connect(refresh)
	%Host.pressed.connect(_host)
	%Internet.pressed.connect(_host.bind(true))
	%Copy.pressed.connect(func() -> void: DisplayServer.clipboard_set(%Invite.text))
	%Leave.pressed.connect(_leave)
	%CancelConnecting.pressed.connect(_leave)
	_lan_match.join_requested.connect(_connect_directly)
	_lan_match.host_requested.connect(_host)
	_lan_match.stopped.connect(_update_search, CONNECT_DEFERRED)
	_code.text_submitted.connect(_join)
	_code.focus_entered.connect(_type_into_code)
	for field: LineEdit in [%PlayerName, %RoomName, %Password, %JoinPassword, %Details]:
		field.focus_entered.connect(_keyboard.type_into.bind(field))
	%PlayerName.text_changed.connect(_on_name_changed)
	%Players.report_requested.connect(%ReasonForm.ask.bind(false))
	%Players.kick_requested.connect(%ReasonForm.ask.bind(true))
	%ReasonForm.status_changed.connect(_status.set_text)
	%ReasonForm.banned.connect(%Players.offer_unban)
	%Dismiss.pressed.connect(_set_notice.bind(_Notice.NONE))
	%ReasonForm.visibility_changed.connect(_show_page)
	visibility_changed.connect(_show_page, CONNECT_DEFERRED)

	SyncedSession.session_joined.connect(_update.unbind(1))
	SyncedSession.session_left.connect(_update)
	SyncedSession.session_failed.connect(_on_session_failed)
	SyncedSession.session_failed.connect(_show_page.unbind(2))
	visibility_changed.connect(_print_failures_if_hidden)
	_print_failures_if_hidden()
	SyncedSession.session_lost.connect(_on_session_lost)
	SyncedSession.session_resumed.connect(_show_interruption)
	SyncedSession.host_changed.connect(_show_interruption.unbind(1))
	SyncedSession.player_away_changed.connect(_show_interruption.unbind(2))
	SyncedSession.room_list_failed.connect(_show_error)
	SyncedSession.lan.games_changed.connect(_show_lan_games)
	_update()


func _process(_delta: float) -> void:
	_fit_window()
	# No signal tells that a script has begun to connect.
	if %Connecting.visible != _is_connecting():
		_show_page()


func _enter_tree() -> void:
	_update_search.call_deferred()


func _exit_tree() -> void:
	if local_network:
		SyncedSession.lan.stop_discovery()


## Fetches the list of public rooms.
func refresh() -> void:
	var has_rooms := _has_rooms()
	%RoomSettings.visible = has_rooms
	%NameRow.visible = not connection_options.has("player_name")
	if not %PlayerName.has_focus():
		%PlayerName.text = "" if SyncedSession.player_name == _DEFAULT_NAME else SyncedSession.player_name
	_show_page()
	_code.placeholder_text = "Code, invitation or address" if has_rooms else "Invitation or address"
	%HostRow.visible = local_network
	%Internet.visible = ClassDB.class_exists("UPNP")
	if %Refresh.disabled or not has_rooms:
		return
	%Refresh.disabled = true
	var options := {}
	for key: String in ["server_url", "token", "fingerprint", "ca_file", "allow_unverified", "timeout_msec"]:
		if connection_options.has(key):
			options[key] = connection_options[key]
	var rooms: Array = await SyncedSession.list_rooms(filter, options)
	%Refresh.disabled = false
	_show_rows(%Rooms, rooms.map(_room_row))


## Returns the password that the player has entered. [method SyncedSession.change_room] needs it to
## return to the room.
func get_password() -> String:
	return _password.text


## Calls [method SyncedSessionInvitations.accept] with the [member connection_options] and the
## entered password. If that fails, the player sees why, and can try again with [i]Join[/i].
func accept_invitation(invitation: String) -> void:
	_code.text = invitation
	_password = %JoinPassword
	_open(%JoinPage)
	var error := SyncedSession.invitations.accept(invitation, {password = _password.text}.merged(connection_options))
	if error != OK:
		_show_error("malformed_invitation" if error == ERR_PARSE_ERROR else "invalid_option", "")


## Shrinks a flat lobby whose page is larger than the window. A container would undo that.
func _fit_window() -> void:
	var ratio := get_viewport_rect().size / size
	var fit := clampf(minf(ratio.x, ratio.y), 0.1, 1.0)
	if minf(fit, _fit) < 1.0 and get_viewport() is Window and get_parent() is not Container:
		_fit = fit
		pivot_offset = size / 2.0
		scale = Vector2(fit, fit)


func _on_name_changed(text: String) -> void:
	SyncedSession.player_name = text.strip_edges() if text.strip_edges() else _DEFAULT_NAME


func _type_into_code() -> void:
	_keyboard.type_into(_code, _CODE_LETTERS if _has_rooms() else "")


func _has_rooms() -> bool:
	var setting: String = ProjectSettings.get_setting_with_override("synced_node/rooms/server_url")
	return not local_network or not str(connection_options.get("server_url", setting)).strip_edges().is_empty()


## Searches the local network while the menu is shown, or [i]Play[/i] has found nobody yet.
func _update_search() -> void:
	if not local_network or not is_inside_tree():
		return
	if _is_in_room and not _lan_match.is_searching():
		SyncedSession.lan.stop_discovery()
	else:
		SyncedSession.lan.start_discovery()
		_show_lan_games()


func _show_lan_games() -> void:
	if local_network:
		_show_rows(%LanGames, Array(SyncedSession.lan.get_games()).map(_lan_row))
		_show_notes()


## Says what the three large buttons will do.
func _show_notes() -> void:
	if _has_rooms():
		%PlayNote.text = tr("With anyone who is online")
		%CreateNote.text = tr("A room for your friends")
		%JoinNote.text = tr("With a code, or from a list")
		return
	var game := _lan_match.get_next_game()
	%PlayNote.text = tr("At %s with %s") % [game.address, game.name] if game else tr("With anyone on this network")
	%CreateNote.text = tr("A game on this network")
	%JoinNote.text = tr("From a list, or by invitation")


func _show_rows(list: Control, rows: Array) -> void:
	for row in list.get_children():
		list.remove_child(row)
		row.queue_free()
	for row: Button in rows:
		list.add_child(row)
	list.visible = not rows.is_empty()
	%NoRooms.visible = not %Rooms.visible and not %LanGames.visible


func _room_row(room: Dictionary) -> Button:
	var lock := " (password)" if room.has_password else ""
	var text := "%d/%d%s   %s" % [room.players, room.players_max, lock, room.name if room.name else room.code]
	return _row(text, _join.bind(room.code))


func _lan_row(game: Dictionary) -> Button:
	# The address comes first, so that no name can imitate it or push it out of sight.
	var note := "" if game.joinable else " (other version)"
	var row := _row("%s%s   %s" % [game.address, note, game.name], _connect_directly.bind(game.url))
	row.disabled = not game.joinable
	return row


func _row(text: String, on_pressed: Callable) -> Button:
	var row := Button.new()
	row.text = text
	row.auto_translate_mode = Node.AUTO_TRANSLATE_MODE_DISABLED
	row.alignment = HORIZONTAL_ALIGNMENT_LEFT
	row.text_overrun_behavior = TextServer.OVERRUN_TRIM_ELLIPSIS
	row.custom_minimum_size.y = 52
	row.pressed.connect(on_pressed)
	return row


## The first page does not show these fields, so its buttons must not use them.
func _clear_room_settings() -> void:
	%RoomName.clear()
	%Public.button_pressed = false
	_password = %Password
	_password.clear()


func _create() -> void:
	if not _has_rooms():
		_host()
		return
	_password = %Password
	var chosen := {name = %RoomName.text, public = %Public.button_pressed, password = _password.text}
	_enter(SyncedSession.create_room.bind(chosen.merged(room_options).merged(connection_options)))


func _join(code: String) -> void:
	if _code.text != code:  # A listed room may need a second try, with its password.
		_code.text = code
	_password = %JoinPassword
	if "://" in code or "#" in code:
		accept_invitation(code)
	elif "." in code.strip_edges().trim_suffix(".") or ":" in code:
		if _password.text:
			_show_error("wrong_password", "")
		else:
			_connect_directly(code.strip_edges())
	elif _has_rooms():
		_enter(SyncedSession.join_room.bind(code, {password = _password.text}.merged(connection_options)))
	else:
		_show_error("malformed_url", "")


func _play() -> void:
	if _has_rooms():
		_enter(SyncedSession.quick_match.bind(filter, room_options.merged(connection_options)))
	else:
		_lan_match.start()


func _leave() -> void:
	_lan_match.stop()
	SyncedSession.leave()


func _is_connecting() -> bool:
	return not _is_in_room and (SyncedSession.get_state() != SyncedSession.STATE_OFFLINE or SyncedSession.is_changing_room())


func _enter(request: Callable) -> void:
	if SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		return
	_status.text = ""
	# An invalid option is the only failure without session_failed.
	if not await request.call() and SyncedSession.get_error_code() == "invalid_option":
		_show_error("invalid_option", "")


func _connect_directly(url: String) -> void:
	if SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		return
	_status.text = ""
	if SyncedSession.connect_to_server(url, _direct_options()) != OK:
		_show_error("malformed_url", "")


func _host(opens_port := false) -> void:
	if SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		return
	if %Password.text:
		_show_error("host_has_password", "")
		return
	# Otherwise the new game would continue a lost session, without its spawned nodes.
	if not SyncedSession.is_host():
		SyncedSession.leave()
	var options := host_options.merged(_direct_options())
	var player_name: String = options.get("player_name", SyncedSession.player_name)
	options.merge({lan_name = %RoomName.text if %RoomName.text else player_name})
	var error := SyncedSession.host(options)
	if error == ERR_ALREADY_IN_USE and not options.has("port"):
		error = SyncedSession.host(options.merged({port = 0}))
	if error != OK:
		_show_error("cannot_host", "")
		return
	%HostHint.show()
	if opens_port:
		_show_invite("", "Asking the router to let friends in from the internet…")
		var mapping := SyncedPortMapping.open()
		if not mapping.opened.is_connected(_on_port_opened):
			mapping.opened.connect(_on_port_opened)
			mapping.failed.connect(_on_port_failed)


func _direct_options() -> Dictionary:
	var options := {}
	for key in _DIRECT_OPTIONS:
		if connection_options.has(key):
			options[key] = connection_options[key]
	return options


func _on_port_opened(url: String) -> void:
	_show_invite(url, "Friends on the internet can join with this invitation")


func _on_port_failed(_code: String, message: String) -> void:
	_show_invite(SyncedSession.invitations.create(), message)


func _show_invite(url: String, note: String) -> void:
	%InviteNote.text = note
	%InviteNote.visible = not note.is_empty()
	%Invite.text = url
	%InviteRow.visible = not url.is_empty()


func _print_failures_if_hidden() -> void:
	# A game that hides the lobby in a room shows it again afterwards.
	var is_seen := is_visible_in_tree() or (_is_in_room and room_exited.has_connections())
	set_meta(&"_observes_only", [] if is_seen else ["session_failed", "room_list_failed"])


func _on_session_lost(code: String, message: String) -> void:
	if SyncedSession.is_joined():
		_show_interruption()
	else:
		_show_error(code, message)


## Says what the session waits for. [i]Leave[/i] ends that wait.
func _show_interruption() -> void:
	var text := ""
	if SyncedSession.is_absent(SyncedSession.get_host_id()) and not SyncedSession.is_host() and SyncedSession.get_room_code().is_empty():
		text = "Waiting for the host…"
	elif SyncedSession.get_state() == SyncedSession.STATE_RECONNECTING:
		text = "Reconnecting…"
	if text or _status.text == _interruption:
		_status.text = text
	_interruption = text


func _on_session_failed(code: String, message: String) -> void:
	if code in ["kicked", "banned"]:
		# The message has the reason, which does not fit into the status line.
		_status.text = ""
		%NoticeTitle.text = MESSAGES[code]
		message = RegEx.create_from_string("^this player was").sub(message, "you were")
		%NoticeText.text = message.left(1).to_upper() + message.substr(1)
		_set_notice(_Notice.REMOVED if _is_in_room else _Notice.REFUSED)
	else:
		_show_error(code, message)
	if code == "wrong_password":
		%JoinPassword.show()
		_page = %JoinPage
		_show_page()
		%JoinPassword.grab_focus()
	if _is_in_room:
		_update()


func _show_error(code: String, message: String) -> void:
	_status.text = MESSAGES.get(code, message)


## Shows the menu or the room, whichever fits the session.
func _update() -> void:
	var was_in_room := _is_in_room
	_is_in_room = SyncedSession.is_joined()
	%ReasonForm.hide()
	if _is_in_room:
		_notice = _Notice.NONE
		_page = %Home
	_show_page()
	_update_search.call_deferred()
	if SyncedSession.get_error_code().is_empty() and not (_is_in_room and _status.text == MESSAGES["displaced"]):
		_status.text = ""
	if _is_in_room:
		var code := SyncedSession.get_room_code()
		%RoomCode.text = "%s %s" % [code.left(3), code.right(3)]
		%RoomCode.visible = not code.is_empty()
		%Hint.visible = not code.is_empty()
		var has_password: bool = SyncedSession.get_room_info().get("has_password", false)
		%Hint.text = "Friends need this code and the password" if has_password else "Friends can join with this code"
		var verification := "" if code else SyncedSession.lan.get_verification_code()
		%Verification.text = tr("Check that everyone sees %s") % verification
		%Verification.visible = not verification.is_empty()
		if not %InviteNote.visible:
			_show_invite(SyncedSession.invitations.create(), "")
		if not was_in_room:
			room_entered.emit(code)
	else:
		%HostHint.hide()
		_show_invite("", "")
		# Deferred, so that a parent's _ready() can still set the options.
		refresh.call_deferred()
		if was_in_room:
			room_exited.emit()


func _set_notice(notice: _Notice) -> void:
	_notice = notice
	_show_page()


func _show_page() -> void:
	%Notice.visible = _notice != _Notice.NONE and not %ReasonForm.visible
	%Connecting.visible = _is_connecting()
	%Menu.visible = not _is_in_room and not _is_connecting() and _notice == _Notice.NONE
	%Room.visible = (_is_in_room or _notice == _Notice.REMOVED) and not %ReasonForm.visible
	%Top.visible = _is_in_room
	for page: Control in [%Home, %JoinPage, %Options]:
		page.visible = page == _page
	%Header.visible = _page != %Home
	%Title.text = "Join a game" if _page == %JoinPage else "More options"
	%Refresh.visible = _page == %JoinPage and _has_rooms()
	_show_notes()
	var fields: Array = [_code, %JoinPassword, %PlayerName, %RoomName, %Password].filter(
			func(field: LineEdit) -> bool: return field.is_visible_in_tree())
	_keyboard.visible = show_keyboard and (%ReasonForm.visible or not fields.is_empty())
	if fields and get_viewport().gui_get_focus_owner() not in fields:
		fields[0].grab_focus()
		fields[0].caret_column = fields[0].text.length()


func _open(page: Control) -> void:
	_page = page
	_status.text = ""
	_show_page()
