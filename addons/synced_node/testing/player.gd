extends SceneTree
## One player of a test, started by run.gd.

const PLAYER_TEST := "res://addons/synced_node/testing/player_test.gd"
const Errors := preload("res://addons/synced_node/testing/errors.gd")
const Watchdog := preload("res://addons/synced_node/testing/watchdog.gd")

var _watchdog := Watchdog.new()


# Runs before the autoloads are created, so that their errors count too.
func _init() -> void:
	OS.add_logger(Errors.new())
	_watchdog.start()
	var lockstep: RefCounted = SyncedSession._get_lockstep()
	if lockstep:
		seed(lockstep.get_seed())
		# Virtual time has no jitter, and this smoothing would change the ticks of a long frame.
		Engine.physics_jitter_fix = 0.0


func _initialize() -> void:
	var network: Dictionary = JSON.parse_string(OS.get_environment("SYNCED_TEST_NETWORK"))
	if not network.is_empty():
		# Each option overrides only the corresponding project setting.
		SyncedSession.debug.set_network_conditions(SyncedSession.debug.get_network_conditions().merged(network, true))
	if OS.get_environment("SYNCED_TEST_SERVER"):
		ProjectSettings.set_setting("synced_node/rooms/server_url", OS.get_environment("SYNCED_TEST_SERVER"))
	var path := OS.get_environment("SYNCED_TEST")
	var script := load(path) as GDScript
	var test: Object = script.new() if script != null and script.can_instantiate() else null
	if not is_instance_of(test, load(PLAYER_TEST)):
		printerr("%s is not a valid script that extends player_test.gd." % path)
		quit(1)
		return
	root.add_child.call_deferred(test)


func _finalize() -> void:
	_watchdog.stop()
