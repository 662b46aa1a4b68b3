class_name XrInput
extends XROrigin3D
## Controls the parent avatar with a headset and two controllers. The grip grabs, presses a button
## or spawns a sword or a ball. The trigger draws on the whiteboard, and the stick walks. The
## trackers of the avatar's SyncedNodes move the head and hands.

const PRESSED := 0.6
const WALK_METERS_PER_SEC := 1.8
const BUTTON_METERS := 0.2
const DRAW_METERS := 1.5

var _gripping: Dictionary[Hand, bool] = {}
var _strokes: Dictionary[Hand, PackedVector2Array] = {}

@onready var _avatar: Avatar = get_parent()
@onready var _camera: XRCamera3D = $XRCamera3D


## Returns whether OpenXR is initialized (by the project setting xr/openxr/enabled, or --xr-mode
## on).
static func is_available() -> bool:
	var openxr := XRServer.find_interface("OpenXR")
	return openxr != null and openxr.is_initialized()


func _ready() -> void:
	_avatar.hide_head()
	get_viewport().use_xr = true
	_camera.current = true


func _process(delta: float) -> void:
	_walk(delta)
	for hand: Hand in [_avatar.left_hand, _avatar.right_hand]:
		var controls := hand.synced.get_controls()
		_grip(hand, controls.get("grip", 0.0) > PRESSED)
		_draw_with(hand, controls.get("trigger", 0.0) > PRESSED)


func _walk(delta: float) -> void:
	var stick: Vector2 = _avatar.left_hand.synced.get_controls().get("stick", Vector2.ZERO)
	var direction := (_camera.global_basis * Vector3(stick.x, 0.0, -stick.y)) * Vector3(1.0, 0.0, 1.0)
	_avatar.position += direction * WALK_METERS_PER_SEC * delta


func _grip(hand: Hand, is_gripping: bool) -> void:
	if is_gripping == _gripping.get(hand, false):
		return
	_gripping[hand] = is_gripping
	if not is_gripping:
		hand.release()
		return
	if hand.is_holding():
		return  # The hand has come through the portal.
	var stone: SwordStone = get_tree().get_first_node_in_group(SwordStone.GROUP)
	var thing := hand.nearest()
	if thing != null:
		hand.grab(thing)
	elif stone.hilt.global_position.distance_to(hand.global_position) < BUTTON_METERS:
		stone.put_into(hand)
	elif not _press_button_near(hand):
		(get_tree().get_first_node_in_group(BallSupply.GROUP) as BallSupply).put_into(hand)


func _press_button_near(hand: Hand) -> bool:
	for group: StringName in [SpawnButton.GROUP, Locker.GROUP, Catapult.GROUP]:
		for button: Node3D in get_tree().get_nodes_in_group(group):
			if button.global_position.distance_to(hand.global_position) < BUTTON_METERS:
				button.call(&"press")
				return true
	return false


func _draw_with(hand: Hand, is_drawing: bool) -> void:
	var board: Whiteboard = get_tree().get_first_node_in_group(Whiteboard.GROUP)
	var stroke: PackedVector2Array = _strokes.get(hand, PackedVector2Array())
	if not is_drawing:
		if not stroke.is_empty():
			board.add_stroke(_avatar.ink(), stroke)
		_strokes.erase(hand)
		return
	var point := board.board_point(hand.global_position, -hand.global_basis.z)
	if point != Vector2.INF and board.world_point(point).distance_to(hand.global_position) < DRAW_METERS:
		stroke.append(point)
		_strokes[hand] = stroke
		board.preview(_avatar.ink(), stroke)
