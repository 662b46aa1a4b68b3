@tool
extends HBoxContainer
## The plots of the connection.

const Plot := preload("plot.gd")
const Style := preload("style.gd")
const STAGES := {
	"capture": "Capture", "to_server": "To Server", "from_server": "From Server",
	"playout": "Playout", "confirm": "Confirm", "apply": "Apply",
}


func _init() -> void:
	name = "Overview"
	add_child(Plot.new("Round Trip", {"round_trip": "To the Server"}, Style.msec, 10.0))
	add_child(Plot.new("Packet Loss", {"loss_up": "Up", "loss_down": "Down", "loss_others": "Others"}, Style.percent, 1.0))
	add_child(Plot.new("Bandwidth", {"sent": "Up", "received": "Down"}, Style.rate, 1024.0))
	add_child(Plot.new("Latency by Stage", STAGES, Style.msec, 10.0))
	(get_child(-1) as Plot).size_flags_stretch_ratio = 1.6


func add_sample(sample: Dictionary) -> void:
	for plot: Plot in get_children():
		plot.add_sample(sample)


func clear() -> void:
	for plot: Plot in get_children():
		plot.clear()
