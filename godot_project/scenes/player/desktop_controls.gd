class_name DesktopControls
extends Node
## Controls the parent [Player] with mouse and keyboard.

## Emitted in every frame with what a click would do.
signal pointed_at(hint: String)

const WALK_METERS_PER_SEC := 3.0
const THROW_METERS_PER_SEC := 11.0
const LOOK_RADIANS_PER_PIXEL := 0.0022
const PITCH_MAX := 1.4
## The pose of a hand that holds something, relative to the eyes.
const HOLDING := Transform3D(Basis(Vector3.RIGHT, 0.9), Vector3(0.26, -0.22, -0.45))

var _target: Node3D

@onready var _player: Player = get_parent()


func _ready() -> void:
	_player.camera.rotation.x = -0.35


func _unhandled_input(event: InputEvent) -> void:
	if _player.avatar == null:
		return
	if Input.mouse_mode != Input.MOUSE_MODE_CAPTURED:
		if event.is_action_pressed(&"grab") and SyncedSession.is_joined():
			Input.mouse_mode = Input.MOUSE_MODE_CAPTURED
	elif event is InputEventMouseMotion:
		_look(event.screen_relative * LOOK_RADIANS_PER_PIXEL)
	elif event.is_action_pressed(&"grab"):
		_use(_player.avatar.right_hand)
	elif event.is_action_released(&"grab"):
		_let_go(_player.avatar.right_hand)
	elif event.is_action_pressed(&"draw") and _paddle() != null:
		_paddle().throw(Vector3.ZERO)


func _process(delta: float) -> void:
	_player.walk(Input.get_vector(&"move_left", &"move_right", &"move_forward", &"move_back") * WALK_METERS_PER_SEC * delta)
	if _player.avatar == null:
		return
	var eyes := _player.camera.global_transform
	var hand := _player.avatar.right_hand
	_player.avatars.animate_hands = Throwable.held_by(hand) == null
	if _paddle() != null:
		_paddle().guide(hand, _player.camera, delta)
		pointed_at.emit("Serve (right button: drop)" if _paddle().can_serve() else "")
		return
	if not _player.avatars.animate_hands:
		_raise(hand)
	_player.world.whiteboard.use_pen(eyes, Input.is_action_pressed(&"draw"), _player.avatar.color)
	_target = _player.cast_ray(eyes).get("collider")
	pointed_at.emit(_target.hint if _target is Pressable else "Grab" if _target is Throwable and _target.can_put_into(hand) else "")


func _paddle() -> Paddle:
	return Throwable.held_by(_player.avatar.right_hand) as Paddle


func _look(radians: Vector2) -> void:
	_player.rotate_y(-radians.x)
	_player.camera.rotation.x = clampf(_player.camera.rotation.x - radians.y, -PITCH_MAX, PITCH_MAX)


func _raise(hand: Node3D) -> void:
	hand.transform = _player.avatar.head.transform * HOLDING


func _use(hand: Node3D) -> void:
	if _paddle() != null:
		_paddle().serve()
	if Throwable.held_by(hand) != null:
		return
	_raise(hand)
	if not is_instance_valid(_target):
		_player.world.balls.put_into(hand)
	elif _target is Pressable:
		_target.pressed.emit(hand)
	elif _target is Throwable:
		_target.put_into(hand)
	else:
		_player.world.balls.put_into(hand)


## Throws a ball at the crosshair, and tosses any other object. A paddle stays in the hand.
func _let_go(hand: Node3D) -> void:
	var held := Throwable.held_by(hand)
	if held != null and held is not Paddle:
		var speed := THROW_METERS_PER_SEC if held is Ball else THROW_METERS_PER_SEC / 4.0
		held.throw(-_player.camera.global_basis.z * speed + Vector3.UP)
