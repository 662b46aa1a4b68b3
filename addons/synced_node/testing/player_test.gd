extends Node
## What a test does in the game of each player: override [method _test], which runs in all of them. See docs/testing.md.

const _Verdict := preload("res://addons/synced_node/testing/verdict.gd")

## Which player this is, from 1 on. The first one hosts.
var player := OS.get_environment("SYNCED_TEST_PLAYER").to_int()
var players := OS.get_environment("SYNCED_TEST_PLAYERS").to_int()
## A free port for the session.
var port := OS.get_environment("SYNCED_TEST_PORT").to_int()
## The open scene.
var scene: Node:
	get: return get_tree().current_scene

var _folder := OS.get_environment("SYNCED_TEST_FOLDER")
var _meetings := 0
## The conditions that [method until] is waiting for.
var _pending: Array[String] = []


func _ready() -> void:
	await _test()
	for what in _pending:
		check("%s: the test ended before this check. Write `await` before until()." % what, false)
	await meet()
	await _leave()
	_Verdict.record_completion()
	get_tree().quit()


func _test() -> void:
	check("the test script has no _test() method: add one", false)


## Opens a scene, and waits until all players are in one session. Starts it if the scene does not. For a menu, in which players start or join
## a session themselves, [param in_session] is false: this only opens it.
func open(path: String, in_session := true) -> void:
	if in_session:
		await _until_here("opened", player - 1)
	get_tree().change_scene_to_file(path)
	await get_tree().scene_changed
	if not in_session:
		return
	if SyncedSession.get_state() == SyncedSession.STATE_OFFLINE:
		SyncedSession.quick_start({"port": port})
	await until("joined", SyncedSession.is_joined)
	_come_to("opened")
	await until("all players are there", func() -> bool: return SyncedSession.get_players().size() == players)


## Waits until all players have come to this line.
func meet() -> void:
	_meetings += 1
	_come_to("meeting %d" % _meetings)
	for other in range(1, players + 1):
		await _until_here("meeting %d" % _meetings, other)


## Waits until a condition holds. The test fails if it does not in time.
func until(what: String, condition: Callable, seconds := 10.0) -> void:
	var deadline := Time.get_ticks_msec() + seconds * 1000.0
	_pending.append(what)
	while not condition.call() and Time.get_ticks_msec() < deadline:
		await get_tree().process_frame
	_pending.erase(what)
	check(what, condition.call())


## Fails the test if [param holds] is false. The runner then stops all players.
func check(what: String, holds: bool) -> void:
	print("player %d: %s %s" % [player, "ok  " if holds else "FAIL", what])
	if not holds:
		_Verdict.record_failure()


## The host last, so that no one loses the session.
func _leave() -> void:
	if player < players:
		await _until_here("left", player + 1)
	if SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
		SyncedSession.leave()
		await SyncedSession.session_left
	_come_to("left")


func _come_to(place: String) -> void:
	FileAccess.open(_folder.path_join("%s %d" % [place, player]), FileAccess.WRITE).close()


func _until_here(place: String, who: int) -> void:
	while who > 0 and not FileAccess.file_exists(_folder.path_join("%s %d" % [place, who])):
		await get_tree().process_frame
