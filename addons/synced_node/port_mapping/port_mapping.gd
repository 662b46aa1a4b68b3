class_name SyncedPortMapping
extends Node
## Asks the router by UPnP to forward a hosting game's port, so that friends can join from the
## internet.
##
## Call [method open] after [method SyncedSession.host]. The mapping is renewed while the game hosts,
## and removed when the session ends. Many routers refuse, so always handle [signal failed].
## [codeblock]
## SyncedSession.host({address = "0.0.0.0"})
## var mapping := SyncedPortMapping.open()
## mapping.opened.connect(func(url: String) -> void: print("Invite: ", url))
## mapping.failed.connect(func(_code: String, message: String) -> void: print(message))
## [/codeblock]
## From then on, a player from the internet needs the whole invite URL, which contains a key. See
## [code]docs/local_network.md[/code].

## Emitted when the router forwards the port, and again if the public address changes. Friends pass
## [param invite_url] to [method SyncedSession.connect_to_server].
signal opened(invite_url: String)
## Emitted when the router does not forward the port, or no longer does. [param code] is a key of
## [constant MESSAGES], and [param message] is for the player. The session continues.
signal failed(code: String, message: String)

## Loaded on demand, because it does not compile in an engine without the UPnP module.
const _LEASE := "res://addons/synced_node/port_mapping/lease.gd"
const _USE_A_ROOM := " To play over the internet, use a room on a server."
## What the player reads for each code of [signal failed].
const MESSAGES: Dictionary[String, String] = {
	"not_hosting": "The game is not hosted on a network.",
	"unsupported": "This build of Godot lacks UPnP." + _USE_A_ROOM,
	"no_router": "No router answers. It may have UPnP turned off." + _USE_A_ROOM,
	"refused": "The router refuses to open a port." + _USE_A_ROOM,
	"no_public_address": "The router has no public address: it is offline, behind another router, "
			+ "or shares its address with other customers (carrier-grade NAT)." + _USE_A_ROOM,
}

static var _instance: SyncedPortMapping

## The URL of the last [signal opened], or an empty string while no port is forwarded.
var invite_url := ""

## The invite URL on the local network of the session that wants a mapping.
var _wanted := ""
## What that session demands of players from the internet.
var _key := ""
## The thread alone uses the lease while it runs.
var _lease: RefCounted
var _thread := Thread.new()
var _lease_seconds := 0
## The time of the next request, as a Unix time, because ticks stand still while a device sleeps.
var _due := INF
var _fault := ""
var _printed_fault := ""


## Asks for a mapping of the port that this game hosts on, and returns the game's only instance,
## which outlasts scenes. [signal opened] or [signal failed] follows, usually within five seconds.
## After a crash, the router keeps the mapping for at most [param lease_seconds], unless it supports
## only permanent mappings.
static func open(lease_seconds := 600) -> SyncedPortMapping:
	if not is_instance_valid(_instance):
		_instance = SyncedPortMapping.new()
		_instance.name = "SyncedPortMapping"
		_instance.process_mode = PROCESS_MODE_ALWAYS
		var root := (Engine.get_main_loop() as SceneTree).root
		root.add_child.call_deferred(_instance, false, INTERNAL_MODE_BACK)
	_instance._begin(maxi(lease_seconds, 3))
	return _instance


func _init() -> void:
	SyncedSession.session_left.connect(_close_if_ended)
	set_meta(&"_observes_only", ["session_failed"])
	SyncedSession.session_failed.connect(_close_if_ended.unbind(2))


func _process(_delta: float) -> void:
	if _thread.is_alive():
		return
	if _thread.is_started():
		_report(_thread.wait_to_finish())
	elif _lease and _lease.local_url != _wanted:
		_thread.start(_lease.release)
	elif _wanted and Time.get_unix_time_from_system() >= _due:
		if not _lease:
			_lease = load(_LEASE).new(_wanted)
		# Two renewals fit into a lease, so one may fail.
		_due = Time.get_unix_time_from_system() + _lease_seconds / 3.0
		_thread.start(_lease.acquire.bind(_lease_seconds))
	elif not _wanted:
		set_process(false)


## The node leaves the tree only when the game exits, which is the one time that it waits: for a
## router that has answered, so that no port stays open.
func _exit_tree() -> void:
	if _thread.is_started():
		_lease.cancel()
		_thread.wait_to_finish()
	if _lease:
		_lease.release()


## Removes the mapping before the session ends. No further signal is emitted.
func close() -> void:
	_wanted = ""
	invite_url = ""
	_fault = ""


func _begin(lease_seconds: int) -> void:
	close()
	var url := SyncedSession.get_invite_url()
	if not SyncedSession.is_hosting() or url.is_empty() or url.begins_with("synced://127.") or "[" in url:
		_fail.call_deferred("not_hosting")
		return
	if not ClassDB.class_exists("UPNP"):
		_fail.call_deferred("unsupported")
		return
	_wanted = url
	_key = SyncedSession._require_invitation(Crypto.new().generate_random_bytes(16).hex_encode())
	_lease_seconds = lease_seconds
	_due = 0.0
	set_process(true)


## Keeps a request that an earlier handler of the same signal has just made for the next session.
func _close_if_ended() -> void:
	if _due > 0.0 or SyncedSession.get_invite_url() != _wanted:
		close()


## Takes the result of the thread: a code from an acquisition, or null from a release.
func _report(fault: Variant) -> void:
	if fault == null:
		_lease = null
	elif _lease.local_url == _wanted and (fault != _fault or _public_url() != invite_url):
		if fault and not _fault and not invite_url:
			_due = INF  # Only a mapping that has worked before is worth further attempts.
		_fault = fault
		invite_url = _public_url()
		if _fault:
			_fail(_fault)
		else:
			opened.emit(invite_url)


func _public_url() -> String:
	return _lease.public_url + "&key=" + _key if _lease.public_url else ""


func _fail(code: String) -> void:
	if not failed.has_connections() and code != _printed_fault:
		_printed_fault = code
		push_warning("SyncedPortMapping: %s Connect failed to notify the player." % MESSAGES[code])
	failed.emit(code, MESSAGES[code])
