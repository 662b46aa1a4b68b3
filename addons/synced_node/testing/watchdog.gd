extends RefCounted
## Ends a test's processes when their runner is interrupted or killed. They are not in the runner's
## process group, and would run forever.
##
## The runner occupies a UDP port. A thread in each game tries to take that port, which also works
## while the game's main thread hangs.

const _PORT_VARIABLE := "SYNCED_TEST_RUNNER_PORT"
const _ADDRESS := "127.0.0.1"
const _POLL_MSEC := 20

var _socket := PacketPeerUDP.new()
var _thread := Thread.new()
var _is_stopped := false


## Called by the runner, which must keep this object.
func hold() -> void:
	_socket.bind(0, _ADDRESS)
	OS.set_environment(_PORT_VARIABLE, str(_socket.get_local_port()))


## Called by the runner whenever it has started the server.
static func set_server(process: int) -> void:
	FileAccess.open(_server_path(), FileAccess.WRITE).store_string(str(process))


## Called by a game or by a runner's successor, which must call [method stop] before it exits. Does
## nothing if no runner has started this process.
func start() -> void:
	if OS.has_environment(_PORT_VARIABLE):
		_thread.start(_watch.bind(OS.get_environment(_PORT_VARIABLE).to_int(), _server_path()))


func stop() -> void:
	_is_stopped = true
	if _thread.is_started():
		_thread.wait_to_finish()


func _watch(port: int, server_path: String) -> void:
	var probe := PacketPeerUDP.new()
	while probe.bind(port, _ADDRESS) != OK:
		if _is_stopped:
			return
		OS.delay_msec(_POLL_MSEC)
	var server := FileAccess.get_file_as_string(server_path).to_int()
	if server > 0:
		OS.kill(server)
	OS.kill(OS.get_process_id())


static func _server_path() -> String:
	return OS.get_environment("SYNCED_TEST_FOLDER").path_join("server process")
