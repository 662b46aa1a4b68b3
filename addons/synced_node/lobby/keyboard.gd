extends GridContainer
## On-screen keys that type into a [LineEdit], for players without a keyboard.

## The keys from left to right and top to bottom. Shift, Space and Delete follow.
const CHARACTERS := "1234567890-QWERTYUIOP_ASDFGHJKL:'ZXCVBNM."

var _field: LineEdit
## The only characters that the field takes, or an empty string for all.
var _allowed := ""
var _keys: Array[Button] = []
var _shift: Button


func _ready() -> void:
	for character in CHARACTERS:
		_keys.append(_add_key(character))
	_shift = _add_key("Shift")
	_shift.toggle_mode = true
	_shift.pressed.connect(_update_keys)
	for key in _keys:
		key.pressed.connect(func() -> void: _type(key.text))
	_add_key("Space").pressed.connect(_type.bind(" "))
	_add_key("Delete").pressed.connect(_delete)


## Makes the keys type into [param field]. [param allowed] limits them to some capitals or digits.
func type_into(field: LineEdit, allowed := "") -> void:
	_field = field
	_allowed = allowed
	_update_keys()


func _add_key(label: String) -> Button:
	var key := Button.new()
	key.name = label.validate_node_name()
	key.text = label
	key.focus_mode = Control.FOCUS_NONE  # The field keeps its caret.
	key.size_flags_horizontal = Control.SIZE_EXPAND_FILL
	key.custom_minimum_size.y = 52
	add_child(key)
	return key


func _update_keys() -> void:
	for index in _keys.size():
		var character := CHARACTERS[index]
		_keys[index].text = character if _allowed or _shift.button_pressed else character.to_lower()
		_keys[index].disabled = not _allowed.is_empty() and character not in _allowed


func _type(character: String) -> void:
	if _allowed.is_empty() or character in _allowed:
		_delete_selection()
		_field.insert_text_at_caret(character)
		_field.text_changed.emit(_field.text)


func _delete() -> void:
	if not _delete_selection():
		_field.delete_char_at_caret()


func _delete_selection() -> bool:
	if not _field.has_selection():
		return false
	_field.delete_text(_field.get_selection_from_column(), _field.get_selection_to_column())
	_field.deselect()
	return true
