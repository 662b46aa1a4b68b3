extends StaticBody3D
## Shows the lobby on a panel in 3D. It reacts to the mouse, to the rays of [member controllers],
## to bare hands, and to the pointer of Godot XR Tools. Hide the node to disable it.

## Emitted when the player asks for the menu, also while the panel is hidden: with the menu button of
## one of the [member controllers], or by pinching with a bare left hand whose palm faces the head.
signal menu_pressed

## The type of [member lobby].
const Lobby := preload("lobby.gd")
## The values of XRToolsPointerEvent.Type, which exists only in projects with XR Tools.
enum _PointerEvent { ENTERED, EXITED, PRESSED, RELEASED, MOVED }
## A position outside the lobby, for a pointer that misses the panel.
const _NOWHERE := Vector2(-1, -1)
const _SCROLL_PIXELS_PER_SECOND := 900.0
const _SCROLL_DEAD_ZONE := 0.2
## Where [method popup] has the player's head, relative to the panel, and how far it may move.
const _POPUP_HEAD := Vector3(0.0, 0.0, 0.8)
const _POPUP_LEEWAY := 0.5

## The controllers that point along their -Z axis. Leave this empty if you use XR Tools' pointer.
@export var controllers: Array[XRController3D] = []
## The action that clicks.
@export var click_action := &"trigger_click"
## The thumbstick that scrolls the list at which its controller points.
@export var scroll_action := &"primary"

## The controller that points. A click with another controller makes that one point.
var _controller: XRController3D
## The extension's [code]SyncedHandPointer[/code] of the left and the right hand.
var _hands := [SyncedSpawner._create_hand_pointer(true), SyncedSpawner._create_hand_pointer(false)]
## The bare hand that points in place of the controller, or null.
var _hand: RefCounted
var _had_controller := false
var _pixel := _NOWHERE
var _is_pressed := false
var _is_popup := false:
	set(value):
		_is_popup = value
		$Screen.no_depth_test = value
		$Screen.render_priority = int(value)

## The lobby on the panel, with its options and signals.
var lobby: Lobby:
	get:
		return $Viewport/Lobby

@onready var _viewport: SubViewport = $Viewport
@onready var _screen: Sprite3D = $Screen
@onready var _ray: Node3D = $Ray


func _ready() -> void:
	_screen.texture = _viewport.get_texture()
	_viewport.notify_mouse_entered()
	for controller in controllers:
		controller.button_pressed.connect(_on_button.bind(controller, true))
		controller.button_released.connect(_on_button.bind(controller, false))
	_controller = controllers.back() if controllers else null
	visibility_changed.connect(_on_visibility_changed)
	_on_visibility_changed()


func _process(delta: float) -> void:
	for hand: RefCounted in _hands:
		_follow_hand(hand)
	if _has_controller() != _had_controller and not _is_pressed:
		_had_controller = not _had_controller
		if _had_controller:
			_hand = null
	if not is_visible_in_tree():
		return
	var camera := get_viewport().get_camera_3d()
	if _is_popup and camera and to_local(camera.global_position).distance_to(_POPUP_HEAD) > _POPUP_LEEWAY:
		popup()
	var from: Variant = _get_pointer()
	var hit: Variant = _pointer_hit(from)
	if hit != null or _ray.visible:
		_move(hit)
	_ray.visible = hit != null
	if hit != null:
		_ray.global_transform = from.scaled_local(Vector3(1, 1, maxf(from.origin.distance_to(hit), 0.001)))
		if _hand == null:
			_scroll(_controller.get_vector2(scroll_action).y, delta)


# This runs before the game's _unhandled_key_input(), so that typing does not trigger its keys.
func _shortcut_input(event: InputEvent) -> void:
	if event is InputEventKey and _viewport.gui_get_focus_owner() is LineEdit:
		_viewport.push_input(event)
		if _viewport.is_input_handled():
			get_viewport().set_input_as_handled()


func _unhandled_input(event: InputEvent) -> void:
	var camera := get_viewport().get_camera_3d()
	if event is InputEventMouse and camera:
		_move(_hit(camera.project_ray_origin(event.position), camera.project_ray_normal(event.position)))
		if event is InputEventMouseButton:
			_click(event.pressed, event.button_index)
			if _pixel != _NOWHERE:
				get_viewport().set_input_as_handled()


## Shows the panel in front of the camera, at the player's world scale. Until it is hidden, it
## follows a player who moves away, and neither a wall nor another player can cover it.
func popup() -> void:
	var camera := get_viewport().get_camera_3d()
	if camera:
		var head := camera.global_transform.orthonormalized()
		global_transform = head.scaled_local(Vector3.ONE * XRServer.world_scale).translated_local(-_POPUP_HEAD)
		reset_physics_interpolation()
	_is_popup = true
	show()


## Called by the pointer of Godot XR Tools.
func pointer_event(event: Object) -> void:
	_move(null if event.event_type == _PointerEvent.EXITED else event.position)
	if event.event_type in [_PointerEvent.PRESSED, _PointerEvent.RELEASED]:
		_click(event.event_type == _PointerEvent.PRESSED)


func _on_button(action: String, controller: XRController3D, is_pressed: bool) -> void:
	# Some runtimes present a bare hand as a controller too, and a pinch must not count twice.
	if _get_hand_of(controller).is_bare:
		return
	if action == "menu_button" and is_pressed:
		menu_pressed.emit()
	if action == click_action and is_visible_in_tree() and (is_pressed or (controller == _controller and _hand == null)):
		_controller = controller
		_hand = null
		_move(_pointer_hit(_get_pointer()))
		_click(is_pressed)


## Without a controller, the right hand points once it is bare. A pinch makes another hand point, but
## does not click, because the player has not seen its ray yet.
func _follow_hand(hand: RefCounted) -> void:
	var was_bare: bool = hand.is_bare
	var was_pinching: bool = hand.is_pinching
	var was_menu_pressed: bool = hand.is_menu_pressed
	hand.update()
	# A hand that appears with a gesture has not made it now.
	var has_pinched: bool = was_bare and hand.is_pinching and not was_pinching
	if hand.is_bare and not was_bare and _hand == null and _is_pressed and hand == _get_hand_of(_controller):
		_cancel_click()
	if hand != _hand:
		var is_preferred: bool = _hand == null or (hand == _hands[1] and not was_bare)
		if hand.is_bare and not _is_pressed and (has_pinched or (is_preferred and not _has_controller())):
			_hand = hand
	elif is_visible_in_tree() and (has_pinched or (was_pinching and not hand.is_pinching)):
		_move(_pointer_hit(_get_pointer()))
		_click(has_pinched)
	if hand == _hand and not hand.is_bare:
		_hand = null
	if was_bare and hand.is_menu_pressed and not was_menu_pressed:
		menu_pressed.emit()


func _on_visibility_changed() -> void:
	var is_shown := is_visible_in_tree()
	if _is_pressed and not is_shown:
		_cancel_click()
	if _is_popup and not visible:
		_is_popup = false
	lobby.visible = is_shown
	set_process_shortcut_input(is_shown)
	set_process_unhandled_input(is_shown)
	$Shape.set_deferred("disabled", not is_shown)


func _scroll(tilt: float, delta: float) -> void:
	if absf(tilt) < _SCROLL_DEAD_ZONE:
		return
	var control := _viewport.gui_get_hovered_control()
	while control != null and control is not ScrollContainer:
		control = control.get_parent_control()
	if control != null:
		control.scroll_vertical -= roundi(tilt * _SCROLL_PIXELS_PER_SECOND * delta)


## Returns the global transform of the hand or the controller that points, or null.
func _get_pointer() -> Variant:
	if _hand != null:
		return (XRServer.world_origin * (_hand.aim as Transform3D)).orthonormalized() if _hand.is_bare else null
	return _controller.global_transform.orthonormalized() if _has_controller() else null


## Godot keeps a controller active after it has been put down.
func _has_controller() -> bool:
	return is_instance_valid(_controller) and _controller.get_is_active() and not _get_hand_of(_controller).is_bare


func _get_hand_of(controller: XRController3D) -> RefCounted:
	return _hands[0 if is_instance_valid(controller) and controller.tracker == &"left_hand" else 1]


func _cancel_click() -> void:
	_pixel = _NOWHERE
	_click(false)


func _pointer_hit(pointer: Variant) -> Variant:
	return _hit(pointer.origin, -pointer.basis.z) if pointer != null else null


## Returns the global point at which a ray hits the front of the panel, or null. A drag continues
## beyond the edges.
func _hit(from: Vector3, direction: Vector3) -> Variant:
	var plane := Plane(_screen.global_basis.z.normalized(), _screen.global_position)
	var point: Variant = plane.intersects_ray(from, direction) if plane.is_point_over(from) else null
	if point == null or _is_pressed:
		return point
	return point if Rect2(Vector2.ZERO, _viewport.size).has_point(_to_pixel(point)) else null


func _to_pixel(point: Vector3) -> Vector2:
	var local := _screen.to_local(point) / _screen.pixel_size
	return Vector2(local.x, -local.y) + _viewport.size / 2.0


## Moves the lobby's mouse to a global point, or off the panel if [param point] is null.
func _move(point: Variant) -> void:
	var pixel := _NOWHERE if point == null else _to_pixel(point)
	# A dragged slider would jump to its start.
	if pixel == _pixel or (point == null and _is_pressed):
		return
	var motion := InputEventMouseMotion.new()
	motion.position = pixel
	motion.global_position = pixel
	motion.relative = pixel - _pixel
	motion.button_mask = MOUSE_BUTTON_MASK_LEFT if _is_pressed else 0
	_pixel = pixel
	# A popup covers the laser of XR Tools.
	$Viewport/Cursor.position = pixel
	$Viewport/Cursor.visible = point != null
	_viewport.push_input(motion)


func _click(is_pressed: bool, button := MOUSE_BUTTON_LEFT) -> void:
	if button == MOUSE_BUTTON_LEFT:
		_is_pressed = is_pressed and _pixel != _NOWHERE
	var click := InputEventMouseButton.new()
	click.position = _pixel
	click.global_position = _pixel
	click.button_index = button
	click.button_mask = MOUSE_BUTTON_MASK_LEFT if _is_pressed else 0
	click.pressed = is_pressed
	_viewport.push_input(click)
