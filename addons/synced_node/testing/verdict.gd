extends RefCounted
## Stores each player's test result as a file in the test's folder. An exit code would be
## unreliable, because any later [method SceneTree.quit] call in the game overwrites it.


## Fails the test. Can be called in a player's process, from any thread.
static func record_failure() -> void:
	_record("failed")


## Records that this player has run the test to its end.
static func record_completion() -> void:
	_record("completed")


static func has_failed(player: int) -> bool:
	return FileAccess.file_exists(_path("failed", player))


static func has_completed(player: int) -> bool:
	return FileAccess.file_exists(_path("completed", player))


static func _record(result: String) -> void:
	FileAccess.open(_path(result, OS.get_environment("SYNCED_TEST_PLAYER").to_int()), FileAccess.WRITE)


static func _path(result: String, player: int) -> String:
	return OS.get_environment("SYNCED_TEST_FOLDER").path_join("%s %d" % [result, player])
