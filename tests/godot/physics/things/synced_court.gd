class_name SyncedCourt
extends Court
## Replicated by SyncedNode. The ball has an owner only before a serve, and while it is held.

var _synced := SyncedNode.new()
var _grab: SyncedGrab
var _trackers: Dictionary[int, SyncedNode] = {}
## The side of each confirmed hit of this point, or 0 for the floor.
var _hits: Array[int] = []


func system() -> String:
	return "SyncedNode"


func sides() -> Array:
	return [own_side]


func share() -> void:
	_synced.live_properties = ["transform"]
	_synced.confirm_contacts = true
	_synced.contact_confirmed.connect(func(contact: Dictionary) -> void:
		if contact.kind == "hit" and contact.other_player_id == 0:
			_on_hit(contact.other_collider))
	ball.add_child(_synced, true)
	if game == Game.CATCH:
		_grab = SyncedGrab.new()
		ball.add_child(_grab, true)
	for side in hands:
		_trackers[side] = SyncedNode.new()
		_trackers[side].tracker = &"right_hand"
		hands[side].add_child(_trackers[side], true)


func take_hand() -> void:
	_trackers[own_side].request_ownership()


func has_hand() -> bool:
	return _trackers[own_side].is_owner() and not _trackers[own_side].is_pending()


func serve() -> void:
	_hits.clear()
	super()


func finish() -> Dictionary:
	var good := 0
	while good < _hits.size() and _hits[good] == (server if good % 2 else -server):
		good += 1
	if is_held():
		_grab.release()
	return super().merged({confirmed_flights = good})


func place(at: Vector3) -> void:
	_synced.request_ownership()
	super(at)
	_synced.teleport()


func hold() -> void:
	_grab.grab(_trackers[own_side])


func is_held() -> bool:
	return _grab != null and _grab.is_held_locally()


func strike(velocity: Vector3, spin: Vector3) -> void:
	var is_serve := ball.freeze
	if is_held():
		_grab.release()
	super(velocity, spin)
	if is_serve:
		_synced.release_ownership()


func _on_hit(collider: Node) -> void:
	if collider is not AnimatableBody3D:
		_hits.append(halves.get(collider, 0))
