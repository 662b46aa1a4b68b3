extends "touches.gd"
## Emits the signals of a hinge, a slider or a joystick that another player uses. Replication sets
## its position, for which XR Tools emits nothing.

## The part that stands for the whole node. The following bits are its handles.
const WHOLE := 1
const HANDLES_MAX := 62
## The properties that each signal carries. The signal of a game's own class may have a prefix.
const POSITIONS: Dictionary[String, Array] = {
	"hinge_moved": [&"hinge_position"],
	"slider_moved": [&"slider_position"],
	"joystick_moved": [&"joystick_x_position", &"joystick_y_position"],
}
## How long a release waits for the final position, in milliseconds.
const RELEASE_WAIT_USEC := 1_000_000

var _moved: Signal
var _properties := []
## The position when [member _moved] was last emitted.
var _emitted: Array[float] = []
var _handles := []
## The SyncedNode that replicates the position.
var _position: SyncedNode
## The parts for which this node has emitted [code]grabbed[/code].
var _shown := 0
var _is_emitting := false
## Whether this player has requested the node in order to center it.
var _is_centering := false
## The time at which a waiting release is emitted, or 0.
var _release_at_usec := 0

@onready var _driven := get_parent()


func _ready() -> void:
	for child in _driven.get_children():
		if child is SyncedNode and _position == null:
			_position = child
			# Several games may try to center the node, and only one has to succeed.
			_position.ownership_denied.connect(func(_owner_id: int) -> void: _is_centering = false)
	_find_moved()
	if _driven.has_signal(&"grabbed"):
		_driven.connect(&"grabbed", _on_held.bind(WHOLE, true).unbind(1))
		_driven.connect(&"released", _on_held.bind(WHOLE, false).unbind(1))
	for node in _driven.find_children("*", "RigidBody3D", true, false):
		if "handle_origin" in node and _handles.size() < HANDLES_MAX:
			_handles.append(node)
			node.connect(&"picked_up", _on_held.bind(WHOLE << _handles.size(), true).unbind(1))
			node.connect(&"dropped", _on_held.bind(WHOLE << _handles.size(), false).unbind(1))
	# A position that a script sets in _ready() is the starting position.
	_read_position()
	if not _driven.is_node_ready():
		_driven.ready.connect(_read_position, CONNECT_ONE_SHOT)


func _process(_delta: float) -> void:
	if _is_centering and (_position.is_owner() or not _position.is_pending()):
		_center()
	if _read_position():
		_moved.emit.callv(_emitted.duplicate())
	if _release_at_usec != 0:
		# The final position is confirmed before the holder gives up the node.
		if not _is_owned_by_other() or SyncedSession._get_ticks_usec() >= _release_at_usec:
			_show(0)


func _find_moved() -> void:
	for listed in _driven.get_signal_list():
		var local_name: String = listed.name
		for ending in POSITIONS:
			var properties := POSITIONS[ending]
			if local_name.ends_with(ending) and listed.args.size() == properties.size() and properties.back() in _driven:
				_properties = properties
				_emitted.resize(properties.size())
				_moved = Signal(_driven, local_name)
				_moved.connect(_read_position.unbind(properties.size()))
				return


## Returns whether the position has changed since the last call.
func _read_position() -> bool:
	var has_changed := false
	for index in _properties.size():
		var value: float = _driven.get(_properties[index])
		# XR Tools converts angles to radians and back.
		if is_finite(value) and not is_equal_approx(value, _emitted[index]):
			_emitted[index] = value
			has_changed = true
	return has_changed


func _is_owned_by_other() -> bool:
	return is_instance_valid(_position) and _position.get_owner_id() != 0 and not _position.is_owner()


func _on_held(part: int, is_held: bool) -> void:
	if not _is_emitting:
		_touch((_own | part) if is_held else (_own & ~part))


func _on_touched(parts: int) -> void:
	if parts & WHOLE:
		if _release_at_usec != 0:
			_show(0)
		_show(parts)
	elif _shown != 0 and _release_at_usec == 0:
		_release_at_usec = SyncedSession._get_ticks_usec() + RELEASE_WAIT_USEC


func _show(parts: int) -> void:
	var grabbed := parts & ~_shown
	var released := _shown & ~parts
	_shown = parts
	_release_at_usec = 0
	_is_emitting = true
	for index in _handles.size():
		var handle: Variant = _handles[index]
		var part := WHOLE << (index + 1)
		if is_instance_valid(handle) and grabbed & part:
			handle.emit_signal(&"grabbed", handle, self)
		elif is_instance_valid(handle) and released & part:
			handle.emit_signal(&"released", handle, self)
	if grabbed & WHOLE:
		_driven.emit_signal(&"grabbed", _driven)
	elif released & WHOLE:
		_emit_released()
	_is_emitting = false


# XR Tools answers this signal by centering the node, which only its owner may do.
func _emit_released() -> void:
	var centers: Variant = _driven.get(&"default_on_release")
	_driven.set(&"default_on_release", false)
	_driven.emit_signal(&"released", _driven)
	_driven.set(&"default_on_release", centers)
	if not centers or not _is_shared or _own != 0 or _is_owned_by_other() or SyncedSession.replay.is_active():
		return
	# The holder has centered it, unless it has left. The host may be in another level.
	for index in _properties.size():
		if not _is_centering and not is_equal_approx(_emitted[index], _get_center(index)):
			_is_centering = _position.request_ownership() != 0


func _get_center(index: int) -> float:
	if _properties.size() == 1:
		return _driven.get(&"default_position")
	return _driven.get(&"default_x_position") if index == 0 else _driven.get(&"default_y_position")


func _center() -> void:
	_is_centering = false
	if _position.is_owner() and _own == 0:
		for index in _properties.size():
			_driven.set(_properties[index], _get_center(index))
		_position.release_ownership()
