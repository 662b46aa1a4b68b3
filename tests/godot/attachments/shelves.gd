extends "res://attachment_test.gd"
## Things that lie still in sockets are not visited, and still follow their sockets in each frame.

const CUPS := 100
const FRAMES := 20

var _shelf := Node3D.new()
var _speed_m_s := 0.0


func _test() -> void:
	await open("res://yard.tscn", false)
	_shelf.name = "Shelf"
	scene.add_child(_shelf)
	for index: int in CUPS:
		var socket := SyncedSocket.new()
		socket.name = "Socket%d" % index
		socket.position = Vector3(index % 10, 1, 5 + floori(index / 10.0))
		_shelf.add_child(socket)
		var cup: RigidBody3D = load("res://thing.tscn").instantiate()
		cup.name = "Cup%d" % index
		cup.position = socket.position + Vector3.DOWN * 0.95
		scene.add_child(cup)
	for who: int in [1, 2, 3]:
		if player == who:
			SyncedSession.quick_start({port = port})
			await until("joined", SyncedSession.is_joined)
			spawn_hand()
		await meet()
	var on_floor := await _count_visits()
	if player == 2:
		for index: int in range(1, CUPS):
			_shelf.get_child(index).insert(at("Cup%d" % index))
		_shelf.get_child(0).insert(at("Plate"))
		at("Plate/Top").insert(at("Apple"))
	await expect("Cup99", _shelf.get_child(99), _shelf.get_child(99).position)
	var in_sockets := await _count_visits()
	check("%d visits, and %d on the floor" % [in_sockets, on_floor], in_sockets < on_floor + CUPS)
	await _move_shelf()
	await _disturb()


func _process(delta: float) -> void:
	if _speed_m_s > 0.0:
		_shelf.position.x += _speed_m_s * delta


func _count_visits() -> int:
	await get_tree().create_timer(4.0).timeout
	var before: int = SyncedSession.debug.get_stats().frame.visits
	await frames(FRAMES)
	var visits: int = SyncedSession.debug.get_stats().frame.visits - before
	await meet()
	return visits


func _move_shelf() -> void:
	var widest := 0.0
	_speed_m_s = 5.0
	for frame: int in FRAMES:
		# Tweens run last in a frame, so this is what the frame draws.
		await create_tween().tween_interval(0.0).finished
		var cup: Vector3 = at("Cup7").global_position - _shelf.get_child(7).global_position
		var apple: Vector3 = at("Apple").global_position - _shelf.get_child(0).global_position
		widest = maxf(widest, maxf(cup.length(), absf(apple.x)))
	_speed_m_s = 0.0
	check("the shelf has moved", _shelf.position.x > 1.0)
	check("its contents were %.3f m behind" % widest, widest < 0.001)


func _disturb() -> void:
	await _count_visits()
	at("Cup1").position += Vector3.UP
	await expect("Cup1", _shelf.get_child(1), _shelf.get_child(1).global_position)
	if player == 3:
		take("Cup2")
	await expect("Cup2", hand_of(3), Vector3(3, 1, 2))
	_shelf.get_child(3).queue_free()
	await until("a cup falls without its socket", func() -> bool: return at("Cup3").position.y < 0.2)
