class_name StrokeCanvas
extends Control
## Draws strokes into the whiteboard's texture whenever they change.

const LINE_WIDTH := 10.0

var _strokes: Array = []


func show_strokes(strokes: Array) -> void:
	_strokes = strokes
	queue_redraw()
	(get_parent() as SubViewport).render_target_update_mode = SubViewport.UPDATE_ONCE


func _draw() -> void:
	for stroke: Variant in _strokes:
		# A modified game can write any value.
		if stroke is Array and stroke.size() == 2 and stroke[0] is Color and stroke[1] is PackedVector2Array:
			_draw_stroke(stroke[0].darkened(0.4), stroke[1])


func _draw_stroke(color: Color, points: PackedVector2Array) -> void:
	var scaled := points.duplicate()
	for place in scaled.size():
		scaled[place] *= size
	if scaled.size() > 1:
		draw_polyline(scaled, color, LINE_WIDTH, true)
	for end: Vector2 in ([scaled[0], scaled[-1]] if not scaled.is_empty() else []):
		draw_circle(end, LINE_WIDTH / 2.0, color)
