@tool
extends VBoxContainer
## A row that shows a synced property's path, lane and warning.

signal lane_selected(lane: String)
signal remove_pressed

const SyncedProperties := preload("synced_properties.gd")
const LANE_NAMES: PackedStringArray = ["Confirmed", "Live"]
const LANE_TOOLTIP := "Confirmed: every change arrives, in order, and is never rolled back.\n" \
	+ "Live: only the latest value is delivered. Use it for values that change continuously."

var path: String
var path_label := Label.new()
var lane_button := OptionButton.new()
var remove_button := Button.new()
var warning_label := Label.new()


func _init(property_path: String, lane: String, icon: Texture2D, problem: String) -> void:
	path = property_path
	add_theme_constant_override(&"separation", 0)
	add_child(_build_path(icon))
	add_child(_build_warning(problem))
	add_child(_build_buttons(lane))
	add_child(HSeparator.new())


## Makes the row read-only or editable.
func fix(is_fixed: bool) -> void:
	lane_button.disabled = is_fixed
	remove_button.disabled = is_fixed


func _notification(what: int) -> void:
	if what == NOTIFICATION_THEME_CHANGED:
		remove_button.icon = get_theme_icon(&"Remove", &"EditorIcons")
		warning_label.add_theme_color_override(&"font_color", get_theme_color(&"warning_color", &"Editor"))


## The path has its own line, because the default dock is too narrow to fit it next to the buttons.
func _build_path(icon: Texture2D) -> HBoxContainer:
	var picture := TextureRect.new()
	picture.texture = icon
	picture.stretch_mode = TextureRect.STRETCH_KEEP_CENTERED
	path_label.text = path
	path_label.size_flags_horizontal = SIZE_EXPAND_FILL
	path_label.autowrap_mode = TextServer.AUTOWRAP_WORD_SMART
	var line := HBoxContainer.new()
	line.add_child(picture)
	line.add_child(path_label)
	return line


func _build_buttons(lane: String) -> HBoxContainer:
	var line := HBoxContainer.new()
	line.alignment = ALIGNMENT_END
	line.add_child(_build_lane_button(lane))
	line.add_child(_build_remove_button())
	return line


func _build_lane_button(lane: String) -> OptionButton:
	for lane_name in LANE_NAMES:
		lane_button.add_item(lane_name)
	lane_button.select(SyncedProperties.LANES.find(lane))
	lane_button.tooltip_text = LANE_TOOLTIP
	lane_button.flat = true
	lane_button.item_selected.connect(func(index: int) -> void: lane_selected.emit(SyncedProperties.LANES[index]))
	return lane_button


func _build_remove_button() -> Button:
	remove_button.flat = true
	remove_button.tooltip_text = "Stop syncing this property"
	remove_button.pressed.connect(remove_pressed.emit)
	return remove_button


func _build_warning(problem: String) -> Label:
	warning_label.text = problem
	warning_label.visible = not problem.is_empty()
	warning_label.autowrap_mode = TextServer.AUTOWRAP_WORD_SMART
	return warning_label
