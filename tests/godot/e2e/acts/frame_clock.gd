class_name FrameClock
extends Node
## Measures the work of each frame, including the nodes that the engine frees at its end.

## The node whose children are counted.
var counted: Node
## For each frame: the number of children at its end, and its work in milliseconds.
var frames: Array[Array] = []

var _began_usec := 0


func _ready() -> void:
	get_tree().process_frame.connect(_on_frame_began)


func _on_frame_began() -> void:
	_began_usec = Time.get_ticks_usec()
	# Timers run after all scripts, so this node is the last one that the engine frees.
	get_tree().create_timer(0).timeout.connect(_mark_end)


func _mark_end() -> void:
	var last := Node.new()
	add_child(last)
	last.tree_exited.connect(_on_frame_ended)
	last.queue_free()


func _on_frame_ended() -> void:
	# Stop the clock first: counting makes the engine sort all children again, which is not part of
	# the frame's work.
	var msec := (Time.get_ticks_usec() - _began_usec) / 1000.0
	if is_instance_valid(counted):
		frames.append([counted.get_child_count(), msec])
