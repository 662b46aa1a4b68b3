@tool
extends Tree
## A table of plain text. A [Tree] interprets no markup, so names from the network are safe in it.

const Style := preload("style.gd")
const PlayerColor := preload("../../debugger/player_color.gd")

var _placeholder := Style.note()
var _swatch := GradientTexture2D.new()


## Each column is [code][title, width, alignment, tooltip][/code]. A negative width is a share of
## the remaining space.
func _init(layout: Array[Array] = []) -> void:
	columns = maxi(layout.size(), 1)
	column_titles_visible = true
	hide_root = true
	hide_folding = true
	select_mode = Tree.SELECT_ROW
	auto_translate_mode = Node.AUTO_TRANSLATE_MODE_DISABLED
	size_flags_vertical = Control.SIZE_EXPAND_FILL
	theme_type_variation = &"TreeTable"
	for column in layout.size():
		var width: int = layout[column][1]
		set_column_title(column, layout[column][0])
		set_column_title_alignment(column, layout[column][2])
		set_column_title_tooltip_text(column, layout[column][3])
		set_column_clip_content(column, true)
		set_column_expand(column, width < 0)
		set_column_expand_ratio(column, maxi(-width, 1))
		set_column_custom_minimum_width(column, Style.scaled(width if width > 0 else 100))
	create_item()
	_swatch.gradient = Gradient.new()
	_swatch.gradient.colors = [Color.WHITE, Color.WHITE]
	_swatch.width = Style.scaled(8)
	_swatch.height = Style.scaled(8)
	_placeholder.horizontal_alignment = HORIZONTAL_ALIGNMENT_CENTER
	_placeholder.vertical_alignment = VERTICAL_ALIGNMENT_CENTER
	_placeholder.set_anchors_preset(Control.PRESET_FULL_RECT)
	add_child(_placeholder)


## Returns [param count] rows, and shows [param if_empty] if that is none. Existing rows are reused,
## which keeps the scroll position.
func resize(count: int, if_empty: String) -> Array[TreeItem]:
	var rows := get_root().get_children()
	while rows.size() > count:
		rows.pop_back().free()
	while rows.size() < count:
		rows.append(add_row())
	show_placeholder(if_empty if count == 0 else "")
	return rows


func add_row(index := -1) -> TreeItem:
	var row := create_item(get_root(), index)
	for column in columns:
		row.set_text_alignment(column, get_column_title_alignment(column))
	return row


func show_placeholder(text: String) -> void:
	_placeholder.text = text


## Shows a player with the color that the overlay uses. [param names] has the known players.
func set_player(row: TreeItem, column: int, id: int, names: Dictionary[int, String], nobody: String) -> void:
	row.set_text(column, nobody if id == 0 else "%s (%d)" % [names.get(id, "Player"), id])
	row.set_icon(column, _swatch)
	row.set_icon_modulate(column, Color.TRANSPARENT if id == 0 else PlayerColor.of(id))


func set_warning(row: TreeItem, column: int, is_warning: bool) -> void:
	if is_warning:
		row.set_custom_color(column, Style.color(&"warning_color"))
	else:
		row.clear_custom_color(column)
