@tool
extends Object
## Controls the real mouse and keyboard through xdotool.


static func move(to: Vector2) -> void:
	_do(["mousemove", str(int(to.x)), str(int(to.y))])


static func click(at: Vector2) -> void:
	_do(["mousemove", str(int(at.x)), str(int(at.y)), "click", "1"])


static func drag(from: Vector2, to: Vector2) -> void:
	_do(["mousemove", str(int(from.x)), str(int(from.y)), "mousedown", "1"])
	_do(["mousemove", str(int(to.x)), str(int(to.y)), "sleep", "0.2", "mouseup", "1"])


## Presses keys by name, such as "ctrl+s".
static func press(keys: String) -> void:
	_do(["key", keys])


static func type(text: String) -> void:
	_do(["type", "--delay", "30", text])


static func _do(arguments: PackedStringArray) -> void:
	var output := []
	if OS.execute(OS.get_environment("XDOTOOL"), arguments, output, true) != 0:
		printerr("FAIL xdotool %s: %s" % [" ".join(arguments), output])
