class_name Gauge
extends Node
## Records for each frame how many session events were applied, and how long the addon took.

## A flat array with two values per frame: the number of events, and the time in microseconds.
var rows := PackedFloat64Array()


static func begin(player: Node) -> void:
	var gauge := Gauge.new()
	gauge.name = "Gauge"
	player.add_child(gauge)
	gauge._read()
	gauge.rows.clear()


func stop() -> Array:
	set_process(false)
	return Array(rows)


## Records the previous frame, because the current frame is not complete yet.
func _process(_delta: float) -> void:
	_read()


func _read() -> void:
	rows.append(Performance.get_custom_monitor(&"synced_node/updates"))
	rows.append(Performance.get_custom_monitor(&"synced_node/frame_time") * 1e6)
