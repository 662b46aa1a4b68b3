class_name XrControls
extends XRController3D
## One controller of the parent [Player]. The grip grabs or takes a new ball, and the trigger presses,
## serves or draws. The left stick walks, and the right one turns.

const WALK_METERS_PER_SEC := 1.8
const TURN_RADIANS := PI / 6.0
const GRAB_METERS := 0.2
const PRESSED := 0.6

var _is_gripping := false
var _is_turning := false
var _target: Pressable

@onready var _player: Player = get_parent()
@onready var _ray: Node3D = $Ray
@onready var _is_left := tracker == &"left_hand"


func _ready() -> void:
	button_pressed.connect(_on_button_pressed)


func _process(delta: float) -> void:
	if not get_is_active() or _player.avatar == null:
		return
	var stick := get_vector2(&"primary")
	if _is_left:
		_player.walk(Vector2(stick.x, -stick.y) * WALK_METERS_PER_SEC * delta)
	else:
		_turn(stick.x)
		_player.world.whiteboard.use_pen(global_transform, is_button_pressed(&"trigger_click"), _player.avatar.color)
	_point()
	_grip(get_float(&"grip") > PRESSED)


func _hand() -> Node3D:
	return _player.avatar.left_hand if _is_left else _player.avatar.right_hand


func _holds_cards() -> bool:
	return _is_left and _player.holds_cards()


## Turns in steps around the head, which causes less motion sickness than turning smoothly.
func _turn(stick: float) -> void:
	if absf(stick) > PRESSED and not _is_turning:
		var head := _player.camera.global_position
		_player.rotate_y(-signf(stick) * TURN_RADIANS)
		_player.position += head - _player.camera.global_position
	_is_turning = absf(stick) > PRESSED


func _point() -> void:
	var hit := {} if _holds_cards() else _player.cast_ray(global_transform)
	_target = hit.get("collider") as Pressable
	_ray.visible = _target != null
	if _target != null:
		_ray.scale.z = global_position.distance_to(hit.position)


func _on_button_pressed(button: String) -> void:
	if button != "trigger_click" or _player.avatar == null:
		return
	var paddle := Throwable.held_by(_hand()) as Paddle
	if paddle != null:
		paddle.serve()
	elif is_instance_valid(_target):
		trigger_haptic_pulse(&"haptic", 0.0, 0.4, 0.04, 0.0)
		_target.pressed.emit(_hand())


func _grip(is_gripping: bool) -> void:
	if is_gripping == _is_gripping:
		return
	_is_gripping = is_gripping
	var held := Throwable.held_by(_hand())
	if held != null and not is_gripping:
		held.grab.release()
	elif held == null and is_gripping and not _holds_cards():
		_grab(_hand())


func _grab(hand: Node3D) -> void:
	for thing: Throwable in get_tree().get_nodes_in_group(Throwable.GROUP):
		if thing.global_position.distance_to(hand.global_position) < GRAB_METERS and thing.grab.can_grab():
			thing.grab.grab(hand.get_node(^"SyncedNode"))
			return
	var stone := _player.world.sword_stone
	if stone.hilt.global_position.distance_to(hand.global_position) < GRAB_METERS:
		stone.put_into(hand)
	else:
		_player.world.balls.put_into(hand)
