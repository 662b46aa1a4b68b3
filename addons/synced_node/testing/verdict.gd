extends RefCounted
## Stores each player's progress and result as files in the test's folder. An exit code would be
## unreliable, because any later [method SceneTree.quit] call in the game overwrites it.

## The event of reaching a call of meet(), with its number.
const MEETING := "meeting %d"


## Fails the test. Can be called in a player's process, from any thread.
static func record_failure() -> void:
	record("failed")


## Records that this player has run the test to its end.
static func record_completion() -> void:
	record("completed")


## Records that this player's game is about to be killed on purpose.
static func record_crash(restarts: bool) -> void:
	record("restarting" if restarts else "crashed")


## Returns whether a player has crashed on purpose, and will not be back.
static func has_crashed(player: int) -> bool:
	return has_recorded("crashed", player)


## Returns true once for each restart that a player has asked for.
static func take_restart(player: int) -> bool:
	return DirAccess.remove_absolute(get_file("restarting", player)) == OK


## Asks the runner for the server's restart with this number, which several players may do.
static func request_server_restart(number: int) -> void:
	FileAccess.open(get_file("server wanted", number), FileAccess.WRITE)


static func is_server_restart_due() -> bool:
	return FileAccess.file_exists(get_file("server wanted", count_server_restarts() + 1))


static func record_server_restart() -> void:
	FileAccess.open(get_file("server restarted", count_server_restarts() + 1), FileAccess.WRITE)


static func count_server_restarts() -> int:
	return _count(func(number: int) -> String: return get_file("server restarted", number))


## Returns how often a player has called meet(), also before a restart.
static func count_meetings(player: int) -> int:
	return _count(func(number: int) -> String: return get_file(MEETING % number, player))


static func has_failed(player: int) -> bool:
	return has_recorded("failed", player)


static func has_completed(player: int) -> bool:
	return has_recorded("completed", player)


## Records an event of this player.
static func record(event: String) -> void:
	FileAccess.open(get_file(event, OS.get_environment("SYNCED_TEST_PLAYER").to_int()), FileAccess.WRITE)


static func has_recorded(event: String, player: int) -> bool:
	return FileAccess.file_exists(get_file(event, player))


static func get_file(event: String, player: int) -> String:
	return OS.get_environment("SYNCED_TEST_FOLDER").path_join("%s %d" % [event, player])


## Counts the files whose paths [param path_of] returns for 1, 2 and so on.
static func _count(path_of: Callable) -> int:
	var count := 0
	while FileAccess.file_exists(path_of.call(count + 1)):
		count += 1
	return count
