class_name Duel
extends Node3D
## Two bots take turns to strike at the other's head. The defender stands, parries or dodges when its
## own screen shows the blade near. Without SyncedNode, the attacker's screen decides.

const SYSTEMS: Array[String] = ["offline", "SyncedNode", "MultiplayerSynchronizer"]
## The right outcome of each defense.
const OUTCOMES: Array[String] = ["hit", "parried", "dodged"]
const STRIKE_SEC := 0.6
## The blade's angles from the vertical, and those at which a parry and a dodge begin.
const RAISED := -0.6
const LOWERED := 1.5
const ALARMS: Array[float] = [INF, 0.25, 0.85]
const DEFENSE_SEC := 0.08
const HEAD_RADIUS := 0.12

var _system: String
var _own_side: int
var _hands: Dictionary[int, Node3D] = {}
var _heads: Dictionary[int, Node3D] = {}
var _attacker := 0
var _defense := 0
var _is_striking := false
## How far the strike and the defense have come, from 0 to 1.
var _struck := 0.0
var _defended := 0.0
var _outcome := ""
var _struck_at_usec := 0


func _init(system: String, own_side: int, layer: int) -> void:
	name = "Duel" + system
	_system = system
	_own_side = own_side
	var blade := BoxShape3D.new()
	blade.size = Vector3(0.02, 0.02, 1.0)
	var skull := SphereShape3D.new()
	skull.radius = HEAD_RADIUS
	for side: int in [-1, 1]:
		_hands[side] = _add_part(&"right_hand", side, blade, Vector3.FORWARD / 2.0, layer)
		_heads[side] = _add_part(&"head", side, skull, Vector3.ZERO, layer)


func _physics_process(delta: float) -> void:
	if _attacker == 0:
		return
	var blade := -_hands[_attacker].basis.z
	if _is_striking:
		_struck = move_toward(_struck, 1.0, delta / STRIKE_SEC)
		if atan2(-_attacker * blade.x, blade.y) > ALARMS[_defense]:
			_defended = move_toward(_defended, 1.0, delta / DEFENSE_SEC)
		if _system != "SyncedNode" and _outcome == "":
			_outcome = _judge(_hands[_attacker].position, blade)
	for side: int in [-1, 1] if _system == "offline" else [_own_side]:
		_pose(side, 1.0 if _is_striking else 15.0 * delta)


func prepare(number: int) -> void:
	_attacker = 2 * (number % 2) - 1
	_defense = number % OUTCOMES.size()
	_is_striking = false
	_struck = 0.0
	_defended = 0.0
	if number == 0 and _system == "SyncedNode":
		for part: Node in [_hands[_own_side], _heads[_own_side]]:
			part.get_node("SyncedNode").request_ownership()


func strike() -> void:
	_is_striking = true
	_struck_at_usec = SyncedSession.get_session_time_usec()
	_outcome = ""


func finish() -> Dictionary:
	return {system = _system, is_attacker = _attacker == _own_side, outcome = _outcome if _outcome else "dodged", expected = OUTCOMES[_defense]}


func _pose(side: int, weight: float) -> void:
	var head := Vector3(side * 0.5, 1.6, 0.0)
	var angle := lerpf(RAISED, LOWERED, _struck)
	var hand := Transform3D(Basis.looking_at(Vector3(-side * sin(angle), cos(angle), 0.0), Vector3.BACK), Vector3(side * 0.35, 1.55, 0.0))
	if side != _attacker:
		hand = Transform3D(Basis.IDENTITY, Vector3(side * 0.11, 2.04, 1.15 - 0.3 * _defended * int(_defense == 1)))
		head.z = -0.25 * _defended * int(_defense == 2)
	_hands[side].transform = _hands[side].transform.interpolate_with(hand, weight).orthonormalized()
	_heads[side].position = _heads[side].position.lerp(head, weight)


func _judge(hilt: Vector3, blade: Vector3) -> String:
	var guard := _hands[-_attacker].position
	var head := _heads[-_attacker].position
	var nearest := Geometry3D.get_closest_points_between_segments(hilt, hilt + blade, guard, guard + Vector3.FORWARD)
	if nearest[0].distance_to(nearest[1]) < 0.03:
		return "parried"
	return "hit" if Geometry3D.get_closest_point_to_segment(head, hilt, hilt + blade).distance_to(head) < HEAD_RADIUS else ""


func _add_part(tracker: StringName, side: int, shape: Shape3D, offset: Vector3, layer: int) -> Node3D:
	var part := Area3D.new()
	part.name = "%s%d" % [tracker, side]
	part.collision_layer = layer
	part.collision_mask = layer
	var collider := CollisionShape3D.new()
	collider.shape = shape
	collider.position = offset
	part.add_child(collider)
	if _system == "SyncedNode":
		var synced := SyncedNode.new()
		synced.tracker = tracker
		synced.confirm_contacts = tracker != &"head"
		synced.contact_confirmed.connect(_on_contact)
		part.add_child(synced, true)
	elif _system != "offline":
		BuiltInCourt.synchronize(part, [^".:transform"])
		if side > 0:
			part.set_multiplayer_authority(BuiltInCourt.NOBODY)
			ready.connect(func() -> void: multiplayer.peer_connected.connect(func(peer: int) -> void:
				part.set_multiplayer_authority(maxi(peer, multiplayer.get_unique_id()))))
	add_child(part)
	return part


func _on_contact(contact: Dictionary) -> void:
	if contact.collider == _hands.get(_attacker) and contact.time_usec > _struck_at_usec:
		_outcome += "hit" if contact.other_collider == _heads[-_attacker] else "parried"
