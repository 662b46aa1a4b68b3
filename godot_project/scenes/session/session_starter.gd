class_name SessionStarter
extends Node
## Joins or hosts a session. By default, it joins the session on this machine, or hosts one if there
## is none.

signal gave_up(reason: String)
signal _answered(joined: bool)

## How long to look for a session on this machine before hosting one.
const LOOK_AROUND_MSEC := 500
const CONNECT_MSEC := 5000
## The game's rules. Their C sources are in the same folder, and are compiled with
## `synced mod build`.
const MODS: Array[String] = ["res://mods/lockers.elf", "res://mods/score.elf", "res://mods/catapult.elf"]

## Whether the current session only serves to create the room behind the portal.
var is_creating_night := false

var _last_failure := ""
var _list_fault := ""
var _uses_portal := false


func _ready() -> void:
	SyncedSession.session_joined.connect(func(_player_id: int) -> void: _answered.emit(true))
	SyncedSession.session_failed.connect(_on_session_failed)
	SyncedSession.room_list_failed.connect(_on_room_list_failed)


func start(arguments: Arguments) -> void:
	if not arguments.player_name.is_empty():
		SyncedSession.player_name = arguments.player_name
	_uses_portal = not arguments.is_bot()
	var joined: bool
	if not arguments.url.is_empty():
		joined = await _connect_to(arguments.url, CONNECT_MSEC)
	elif arguments.hosts:
		joined = await _host(arguments.port, "0.0.0.0")
	else:
		joined = await _join_or_host(arguments.port)
	if not joined:
		gave_up.emit(_last_failure)


func has_rooms() -> bool:
	return not SyncedSession.is_hosting() and _list_fault != "rooms_disabled"


## Two games that start at the same time may both fail to find a session. Only one can bind the
## port, and the other then joins it.
func _join_or_host(port: int) -> bool:
	var url := "synced://127.0.0.1:%d" % port
	return await _connect_to(url, LOOK_AROUND_MSEC) or await _host(port) or await _connect_to(url, CONNECT_MSEC)


func _connect_to(url: String, timeout_msec: int) -> bool:
	if _uses_portal:
		await _create_night({"server_url": url, "timeout_msec": timeout_msec})
		if _list_fault == "unreachable":
			return false
	return await _outcome(SyncedSession.connect_to_server(url, {"timeout_msec": timeout_msec}))


## Creates the room behind the portal if the server lacks it. A new room takes the state of its nodes
## from its first player, so this visit happens while the scene is still untouched.
func _create_night(options: Dictionary) -> void:
	_list_fault = ""
	var rooms: Array = await SyncedSession.list_rooms({"name": Portal.NIGHT_ROOM}, options)
	if not rooms.is_empty() or not _list_fault.is_empty():
		return
	is_creating_night = true
	if await SyncedSession.join_or_create_room(Portal.NIGHT_ROOM, options.merged({"public": true, "persistent": true})):
		var nodes := get_tree().root.find_children("*", "SyncedNode", true, false)
		while SyncedSession.is_joined() and nodes.any(func(node: SyncedNode) -> bool: return node.is_pending()):
			await get_tree().process_frame
		SyncedSession.leave()
		while SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
			await get_tree().process_frame
	is_creating_night = false


func _host(port: int, address := "127.0.0.1") -> bool:
	return await _outcome(SyncedSession.host({"port": port, "address": address, "mods": MODS}))


func _outcome(error: Error) -> bool:
	if error != OK:
		_last_failure = error_string(error)
		return false
	return await _answered


func _on_room_list_failed(code: String, reason: String) -> void:
	_list_fault = code
	_last_failure = reason


func _on_session_failed(_code: String, reason: String) -> void:
	_last_failure = reason
	_answered.emit(false)
