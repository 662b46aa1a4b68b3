extends RefCounted
## Stores each player's test result as a file in the test's folder. An exit code would be
## unreliable, because any later [method SceneTree.quit] call in the game overwrites it.


## Fails the test. Can be called in a player's process, from any thread.
static func record_failure() -> void:
	_record("failed")


## Records that this player has run the test to its end.
static func record_completion() -> void:
	_record("completed")


## Records that this player's game is about to be killed on purpose.
static func record_crash(restarts: bool) -> void:
	_record("restarting" if restarts else "crashed")


## Returns whether a player has crashed on purpose, and will not be back.
static func has_crashed(player: int) -> bool:
	return FileAccess.file_exists(_path("crashed", player))


## Returns true once for each restart that a player has asked for.
static func take_restart(player: int) -> bool:
	return DirAccess.remove_absolute(_path("restarting", player)) == OK


## Asks the runner for the server's restart with this number, which several players may do.
static func request_server_restart(number: int) -> void:
	FileAccess.open(_path("server wanted", number), FileAccess.WRITE)


static func is_server_restart_due() -> bool:
	return FileAccess.file_exists(_path("server wanted", count_server_restarts() + 1))


static func record_server_restart() -> void:
	FileAccess.open(_path("server restarted", count_server_restarts() + 1), FileAccess.WRITE)


static func count_server_restarts() -> int:
	return _count(func(number: int) -> String: return _path("server restarted", number))


## Returns how often a player has called meet(), also before a restart.
static func count_meetings(player: int) -> int:
	return _count(func(number: int) -> String: return _path("meeting %d" % number, player))


static func has_failed(player: int) -> bool:
	return FileAccess.file_exists(_path("failed", player))


static func has_completed(player: int) -> bool:
	return FileAccess.file_exists(_path("completed", player))


## Counts the files whose paths [param path_of] returns for 1, 2 and so on.
static func _count(path_of: Callable) -> int:
	var count := 0
	while FileAccess.file_exists(path_of.call(count + 1)):
		count += 1
	return count


static func _record(result: String) -> void:
	FileAccess.open(_path(result, OS.get_environment("SYNCED_TEST_PLAYER").to_int()), FileAccess.WRITE)


static func _path(result: String, player: int) -> String:
	return OS.get_environment("SYNCED_TEST_FOLDER").path_join("%s %d" % [result, player])
