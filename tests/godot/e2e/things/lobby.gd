extends Node3D
## Operates a turned and scaled lobby panel through the input paths that a player uses.

## Imitates XRToolsPointerEvent.
class PointerEvent:
	var event_type: int
	var position: Vector3

## "mouse", "controller", "hand" or "xr_tools".
var device := "mouse"
## An instance of bare_hand.gd, below a head at 1.6 m.
var hand: Node

var _tracker := XRControllerTracker.new()

@onready var lobby: Control = $Panel.lobby


func _enter_tree() -> void:
	_tracker.name = &"lobby_hand"
	XRServer.add_tracker(_tracker)
	get_window().size = Vector2i(1152, 648)


func _exit_tree() -> void:
	XRServer.remove_tracker(_tracker)


func part(part_name: String) -> Control:
	return lobby.find_child(part_name, true, false)


## Clicks the controls with these names. A single character names a key.
func click(names: Array) -> void:
	for part_name: String in names:
		await click_control(part(part_name))


func listed() -> Array:
	return part("Players").get_children().map(func(it: Node) -> String: return it.get_node("Name").text)


## Returns a control in a player's row.
func of(player_name: String, part_name: String) -> Control:
	return part("Players").get_child(listed().find(player_name)).get_node(part_name)


func is_scrolled_to(player_name: String) -> bool:
	return part("PlayerScroll").get_global_rect().encloses(of(player_name, "Name").get_global_rect())


func click_control(control: Control) -> void:
	await drag(control, Vector2(0.5, 0.5), Vector2(0.5, 0.5))


## The positions are fractions of the control's size.
func drag(control: Control, from: Vector2, to: Vector2) -> void:
	await get_tree().process_frame  # Containers sort their children at the end of a frame.
	assert(Rect2(Vector2.ZERO, $Panel/Viewport.size).encloses(lobby.get_rect()), "the lobby overflows")
	assert(control.is_visible_in_tree(), "%s is hidden" % control.name)
	var area := control.get_global_rect()
	await _point(area.position + area.size * from, true)
	await _point(area.position + area.size * to, false)


## Points the controller at a control, and holds its thumbstick.
func tilt(control: Control, forward: float) -> void:
	await _point(control.get_global_rect().get_center(), false)
	_tracker.set_input(&"primary", Vector2(0, forward))


func _point(pixel: Vector2, is_pressed: bool) -> void:
	var offset := (pixel - lobby.size / 2) / 1000
	var point: Vector3 = $Panel.to_global(Vector3(offset.x, -offset.y, 0))
	match device:
		"mouse":
			var event := InputEventMouseButton.new()
			event.position = $Camera.unproject_position(point)
			event.button_index = MOUSE_BUTTON_LEFT
			event.pressed = is_pressed
			get_viewport().push_input(event)
		"controller":
			var pose := Transform3D(Basis(), Vector3(0.2, -0.3, -0.3)).looking_at(point)
			_tracker.set_pose(&"default", pose, Vector3.ZERO, Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)
			_tracker.set_input(&"trigger_click", is_pressed)
		"hand":
			var shoulder := Vector3(0.15, 1.45, 0.1)
			await hand.place(Transform3D(Basis(Vector3.UP, PI), shoulder.move_toward(point, 0.5)))
			await hand.gesture(false, is_pressed)
		"xr_tools":
			var event := PointerEvent.new()
			event.event_type = 2 if is_pressed else 3
			event.position = point
			$Panel.pointer_event(event)
	await get_tree().process_frame


## Types on the physical keyboard.
func type(text: String) -> void:
	for character in text:
		var event := InputEventKey.new()
		event.unicode = character.unicode_at(0)
		event.pressed = true
		get_viewport().push_input(event)
