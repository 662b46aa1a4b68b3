extends Node
## The main scene of a game server. It counts frames in a property that only the server may write.

@onready var _rules: Thing = $World/Rules
@onready var _board: Thing = $World/Board


func _ready() -> void:
	if "--host" in OS.get_cmdline_user_args():
		SyncedSession.host()
		multiplayer.multiplayer_peer = SyncedSession.get_multiplayer_peer()
		assert(multiplayer.is_server())


func _process(_delta: float) -> void:
	if not SyncedSession.is_host() or not _rules.synced.is_authority():
		return
	while _board.label == "hang %d" % OS.get_process_id():
		OS.delay_msec(100)
	if _rules.label == "":
		print("the referee starts counting")
	_rules.label = str(_rules.label.to_int() + 1)
	_board.value = {
		process = OS.get_process_id(),
		is_game_server = SyncedSession.is_game_server(),
		players = SyncedSession.get_players().values(),
		rung = _board.rung,
	}
