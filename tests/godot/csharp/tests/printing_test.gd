extends "res://addons/synced_node/testing/player_test.gd"
## The base of the tests whose examples report with GD.Print().

class Lines:
	extends Logger
	var all: Array[String] = []

	func _log_message(message: String, _is_error: bool) -> void:
		all.append.call_deferred(message.strip_edges())


var _lines := Lines.new()


func _init() -> void:
	OS.add_logger(_lines)


## Waits for a line that matches [param pattern], in which ? and * are wildcards.
func printed(pattern: String) -> void:
	await until("the example prints " + pattern, func() -> bool:
		return _lines.all.any(func(line: String) -> bool: return line.match(pattern)), 60.0)
