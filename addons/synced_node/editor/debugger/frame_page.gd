@tool
extends "plot.gd"
## The plot of the addon's time on the game's main thread.

const PARTS := {
	"frame_receive": "Receive", "frame_send": "Send", "frame_bodies": "Bodies", "frame_hands": "Hands",
	"frame_avatars": "Avatars", "frame_voice": "Voice", "frame_total": "Total",
}


func _init() -> void:
	# The top of the plot doubles as needed, and so reaches exactly 100%.
	super("Share of the Frame", PARTS, Style.percent, 100.0 / 16.0)
	name = "Frame"
