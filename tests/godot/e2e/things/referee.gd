extends Node
## The main scene of a game server. It counts frames in a property that only the server may write.

@onready var _rules: Thing = $World/Rules
@onready var _board: Thing = $World/Board


func _ready() -> void:
	SyncedSession.player_joined.connect(_on_player_joined)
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


## Spawns a gift for the player, numbered by the gifts that exist.
func _on_player_joined(_player_id: int, player_name: String) -> void:
	var gifts := $World.get_children().filter(func(node: Node) -> bool:
		return node is Thing and (node as Thing).label.begins_with("gift"))
	var label := "gift %d for %s" % [gifts.size(), player_name]
	($World/SyncedSpawner as SyncedSpawner).spawn("res://things/thing.tscn", {label = label}, false)
