@tool
extends Control
## Plots some figures of the recent samples. The legend shows the newest values, or those under the
## mouse.

const Style := preload("style.gd")
const SAMPLES_MAX := 120
## A further series has the color of text.
const HUES: Array[float] = [0.58, 0.08, 0.36, 0.78, 0.15, 0.95]

var _title: String
## The label for each key of a sample.
var _series: Dictionary
var _format: Callable
## The smallest value at the top of the plot.
var _top_min: float
var _samples: Array[Dictionary] = []
var _mouse_x := NAN


func _init(title := "", series := {}, format := Callable(), top_min := 1.0) -> void:
	_title = title
	_series = series
	_format = format
	_top_min = top_min
	clip_contents = true
	size_flags_horizontal = Control.SIZE_EXPAND_FILL
	size_flags_vertical = Control.SIZE_EXPAND_FILL
	custom_minimum_size = Vector2(Style.scaled(100), Style.scaled(80))
	mouse_exited.connect(_point_at.bind(NAN))


func _gui_input(event: InputEvent) -> void:
	if event is InputEventMouseMotion:
		_point_at(event.position.x)


func _draw() -> void:
	draw_style_box(get_theme_stylebox(&"panel", &"TreeSecondary"), Rect2(Vector2.ZERO, size))
	var font := get_theme_font(&"font", &"Label")
	var font_size := get_theme_font_size(&"font_size", &"Label")
	var line := font.get_height(font_size)
	var text := Style.color(&"font_color")
	var inner := Rect2(Vector2.ZERO, size).grow(-Style.scaled(8))
	var top := _top()
	# The labels of the axis have their own column, which no curve enters.
	var axis_size := roundi(font_size * 0.8)
	var axis_width := 0.0
	for value: float in [top, top / 2.0]:
		axis_width = maxf(axis_width, font.get_string_size(_format.call(value) + " ", HORIZONTAL_ALIGNMENT_LEFT, -1, axis_size).x)
	var step := maxf(inner.size.x - axis_width, 1.0) / (SAMPLES_MAX - 1)
	var age := 0 if is_nan(_mouse_x) else clampi(roundi((inner.end.x - _mouse_x) / step), 0, maxi(_samples.size() - 1, 0))

	var pen := inner.position + Vector2(0.0, font.get_ascent(font_size))
	var title := _title if age == 0 else "%s, %d s earlier" % [_title, age]
	draw_string(get_theme_font(&"bold", &"EditorFonts"), pen, title, HORIZONTAL_ALIGNMENT_LEFT, -1, font_size, text)
	pen.y += line
	for index in _series.size():
		var key: String = _series.keys()[index]
		var value: float = NAN if _samples.is_empty() else _samples[-1 - age][key]
		# The space does not depend on the value, so that the legend stands still.
		var width := font.get_string_size("%s %s  " % [_series[key], _format.call(_top_min * 88.8)], HORIZONTAL_ALIGNMENT_LEFT, -1, font_size).x
		if pen.x > inner.position.x and pen.x + width > size.x:
			pen = Vector2(inner.position.x, pen.y + line)
		draw_string(font, pen, "%s %s" % [_series[key], _format.call(value)], HORIZONTAL_ALIGNMENT_LEFT, -1, font_size, _color(index))
		pen.x += width

	var area := inner.grow_side(SIDE_TOP, inner.position.y - pen.y - line / 2.0).grow_side(SIDE_LEFT, -axis_width)
	if area.size.y < line:
		return
	for share: float in [0.0, 0.5, 1.0]:
		var y := area.end.y - share * area.size.y
		draw_line(Vector2(area.position.x, y), Vector2(area.end.x, y), Color(text, 0.12))
		if share == 1.0 or (share > 0.0 and area.size.y > 3.0 * line):
			draw_string(font, Vector2(inner.position.x, y + font.get_ascent(axis_size) / 2.0), _format.call(share * top), HORIZONTAL_ALIGNMENT_LEFT, -1, axis_size, Color(text, 0.6))
	if age > 0:
		var x := area.end.x - age * step
		draw_line(Vector2(x, area.position.y), Vector2(x, area.end.y), Color(text, 0.4))
	for index in _series.size():
		_draw_series(index, area, Vector2(step, area.size.y / top))


func add_sample(sample: Dictionary) -> void:
	_samples.append(sample)
	if _samples.size() > SAMPLES_MAX:
		_samples.pop_front()
	queue_redraw()


func clear() -> void:
	_samples.clear()
	queue_redraw()


func _point_at(x: float) -> void:
	_mouse_x = x
	queue_redraw()


## Leaves gaps where nothing was measured.
func _draw_series(index: int, area: Rect2, unit: Vector2) -> void:
	var key: String = _series.keys()[index]
	var before := Vector2(NAN, NAN)
	for age in _samples.size():
		var point := area.end - Vector2(age, _samples[-1 - age][key]) * unit
		if point.is_finite():
			draw_line(before if before.is_finite() else point + Vector2(unit.x / 2.0, 0.0), point, _color(index), Style.scaled(1), true)
		before = point


func _top() -> float:
	var top := _top_min
	for sample in _samples:
		for key: String in _series:
			while sample[key] > top and is_finite(sample[key]):
				top *= 2.0
	return top


func _color(index: int) -> Color:
	if index >= HUES.size():
		return Style.color(&"font_color")
	var is_dark := Style.color(&"base_color").get_luminance() < 0.5
	return Color.from_hsv(HUES[index], 0.55, 1.0) if is_dark else Color.from_hsv(HUES[index], 0.9, 0.6)
