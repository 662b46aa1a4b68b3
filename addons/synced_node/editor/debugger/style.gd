@tool
extends RefCounted
## The editor's theme and scale, and the formats of figures.

## Stands for a figure that was not measured.
const UNKNOWN := "–"
## A loss from which a player notices it, in percent.
const LOSS_HIGH := 2.0


static func scaled(pixels: float) -> int:
	return roundi(pixels * EditorInterface.get_editor_scale())


static func color(name: StringName) -> Color:
	return EditorInterface.get_editor_theme().get_color(name, &"Editor")


static func icon(name: StringName) -> Texture2D:
	return EditorInterface.get_editor_theme().get_icon(name, &"EditorIcons")


static func msec(value: float) -> String:
	return UNKNOWN if is_nan(value) else ("%.1f ms" if absf(value) < 9.95 else "%.0f ms") % value


static func percent(value: float) -> String:
	return UNKNOWN if is_nan(value) else "%.1f%%" % value


static func rate(bytes_per_second: float) -> String:
	return UNKNOWN if is_nan(bytes_per_second) else String.humanize_size(roundi(bytes_per_second)) + "/s"


static func filter_field(placeholder: String) -> LineEdit:
	var field := LineEdit.new()
	field.placeholder_text = placeholder
	field.clear_button_enabled = true
	field.size_flags_horizontal = Control.SIZE_EXPAND_FILL
	field.theme_changed.connect(func() -> void: field.right_icon = icon(&"Search"))
	return field


## Returns a label for remarks, which never widens the panel.
static func note() -> Label:
	var label := Label.new()
	label.auto_translate_mode = Node.AUTO_TRANSLATE_MODE_DISABLED
	label.text_overrun_behavior = TextServer.OVERRUN_TRIM_ELLIPSIS
	label.size_flags_horizontal = Control.SIZE_EXPAND_FILL
	label.self_modulate.a = 0.7
	return label
