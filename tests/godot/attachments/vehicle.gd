extends "res://attachment_test.gd"
## A passenger's hand is loosely attached to a car at 30 m/s, and holds a plate with an apple.

var _is_driving := false
var _is_watching := false
var _worst := 0.0
var _missed := 0
var _sway := []


func _test() -> void:
	await begin()
	if player == 2:
		hand.get_node("SyncedNode").attach(at("Car/Seat"), true)
		take("Plate", Vector3(0.2, 0, 0))
		at("Plate/Top").insert(at("Apple"))
	elif player == 3:
		at("Car/SyncedNode").request_ownership()
	await expect("Apple", at("Plate/Top"), Vector3(2.2, 1.08, 2))
	var version: int = at("Plate/SyncedNode").get_property_version("transform")
	_is_driving = player == 2
	await meet()
	_is_driving = true
	await until("the car is fast", func() -> bool: return at("Car").position.z > 20.0)
	_is_watching = true
	await until("the ride is over", func() -> bool: return _sway.size() > 100 and _sway.max() - _sway.min() > 0.1, 30.0)
	_is_watching = false
	check("the apple is at most %f m off" % _worst, _worst < 0.001)
	check("its collider was missed %d times" % _missed, _missed == 0)
	check("the hand sways in its seat: %s" % [[_sway.min(), _sway.max()]], _sway.min() > 1.89 and _sway.max() < 2.11)
	check("no pose was written", version == at("Plate/SyncedNode").get_property_version("transform"))
	await meet()
	_is_driving = false


func _process(delta: float) -> void:
	if _is_driving and player == 3:
		at("Car").position.z += 30.0 * delta
	elif _is_driving and player == 2:
		hand.position = at("Car").position + Vector3(2, 1, 2 + 0.1 * sin(SyncedSession._get_ticks_usec() / 3e5))
	if _is_watching:
		_measure.call_deferred()


func _physics_process(_delta: float) -> void:
	if _is_watching:
		var query := PhysicsPointQueryParameters3D.new()
		query.position = hand_of(2).to_global(Vector3(0.2, 0.12, 0.048))
		_missed += int(hand.get_world_3d().direct_space_state.intersect_point(query).is_empty())


func _measure() -> void:
	_worst = maxf(_worst, hand_of(2).to_local(at("Apple").position).distance_to(Vector3(0.2, 0.08, 0)))
	_sway.append(hand_of(2).position.z - at("Car").position.z)
