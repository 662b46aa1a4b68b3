extends Node3D
## Two players and three faults. Ann's radio floods the session. Ben writes a score that he may not
## write, and loses packets. He also changes things that nothing syncs.

## The name would be bold if the debugger interpreted it.
const BEN := "[b]Ben[/b]"

## The late joiner gets Ben's arguments, and finds his file.
var _is_ben := "--ben" in OS.get_cmdline_user_args() and not FileAccess.file_exists("user://ben")
var _has_joined := false


func _ready() -> void:
	SyncedSession.player_name = BEN if _is_ben else "Ann"
	SyncedSession.quick_start({port = int(OS.get_environment("GAME_PORT"))})
	await SyncedSession.session_joined
	if SyncedSession.get_player_id() > 2:
		return
	if _is_ben:
		FileAccess.open("user://ben", FileAccess.WRITE)
		SyncedSession.debug.set_network_conditions({round_trip_msec = 80, loss_percent = 10})
		_play_alone()
	for thing: Node in [$Kite, $Hand] if _is_ben else [$Radio, $Ball, $Scoreboard, $Badge]:
		thing.get_node(^"SyncedNode").request_ownership()
	_has_joined = true
	while true:
		await get_tree().create_timer(1.0).timeout
		if _is_ben and FileAccess.file_exists("user://bell") and $Guard.ammunition == 10:
			$SyncedNode.call_synced(&"ring_bell", [], true)
		if _is_ben:
			$Scoreboard.score += 100
			$Kite/SyncedNode.call_synced(&"ring", ["[i]hello[/i]"])
		else:
			$Ball.score += 1
			$Ball.noise = Crypto.new().generate_random_bytes(900)  # Too large for a live value.


func _process(_delta: float) -> void:
	if not _has_joined:
		return
	$Shadow.position.x = $Ball.position.y + Time.get_ticks_msec() / 1000.0
	var moved: Node3D = $Kite if _is_ben else $Ball
	moved.position.y = sin(Time.get_ticks_msec() / 500.0)
	if not _is_ben:
		$Radio.noise = Crypto.new().generate_random_bytes(500)


## Stands for a signal that every game gets.
@rpc("any_peer")
func ring_bell() -> void:
	$Guard._on_bell()
	if has_node(^"Wisp"):
		$Wisp.queue_free()
	$Tally.score += 1 if _is_ben else 10


func _play_alone() -> void:
	$Door.is_locked = false
	$Door.rotation.y = 1.5
	$Radio/Lamp.light_energy = 3.0
	$Statue.material_override = StandardMaterial3D.new()
	$Statue.material_override.albedo_color = Color.RED
	$Tray.enabled = false
	$Wagon.position.y = 3.0
	$Coin.queue_free()
	var sword := Node3D.new()
	sword.name = "Sword"
	sword.add_child(Node3D.new())
	var synced := SyncedNode.new()
	synced.name = "SyncedNode"
	sword.add_child(synced)
	add_child(sword)
	var wisp := Node3D.new()
	wisp.name = "Wisp"
	add_child(wisp)
	# These are rightly local.
	$Camera.position.x += 0.5
	$Camera.add_child(Node3D.new())
	$Purse.text = "20 coins"
	$Hud.text = "Ben"
