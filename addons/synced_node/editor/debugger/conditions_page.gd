@tool
extends VBoxContainer
## The controls of the game's network conditioner.

signal conditions_changed(conditions: Dictionary)
signal outage_requested(msec: float)

const Style := preload("style.gd")
## For each key of [method SyncedSessionDebug.set_network_conditions]: label, unit, maximum and default.
const FIELDS := {
	"round_trip_msec": ["Added Round Trip", "ms", 2000.0, 0.0],
	"jitter_msec": ["Jitter", "ms", 1000.0, 0.0],
	"stall_msec": ["Wi-Fi Bursts", "ms", 300.0, 0.0],
	"loss_percent": ["Packet Loss", "%", 100.0, 0.0],
	"bandwidth_kbps": ["Bandwidth (0: Unlimited)", "kbit/s", 1_000_000.0, 0.0],
	"outage_msec": ["Repeating Outage", "ms", 3_600_000.0, 0.0],
	"outage_interval_msec": ["Time Between Outages", "ms", 3_600_000.0, 10_000.0],
}
const PRESETS := {
	"Off": {},
	"Good Wi-Fi": {"round_trip_msec": 30.0, "jitter_msec": 5.0, "loss_percent": 0.2},
	"Busy Wi-Fi": {"round_trip_msec": 80.0, "jitter_msec": 20.0, "loss_percent": 2.0},
	"Another Continent": {"round_trip_msec": 200.0, "jitter_msec": 5.0, "loss_percent": 0.5},
	"Poor Mobile Network": {"round_trip_msec": 150.0, "jitter_msec": 50.0, "loss_percent": 5.0, "bandwidth_kbps": 1000.0},
	"Wi-Fi Bursts": {"round_trip_msec": 6.0, "stall_msec": 40.0},
	"Dropouts": {"round_trip_msec": 80.0, "jitter_msec": 20.0, "loss_percent": 2.0, "outage_msec": 1500.0},
}
## Long enough for the game to notice that the connection is lost.
## Long enough to lose the connection, and short enough for the session to resume.
const OUTAGE_MSEC := 4000.0

var _preset := OptionButton.new()
var _outage := Button.new()
var _note := Style.note()
var _fields: Dictionary[String, SpinBox] = {}
## The conditions that the game last reported.
var _reported := {}


func _init() -> void:
	name = "Conditions"
	for preset: String in PRESETS:
		_preset.add_item(preset)
	_preset.add_item("Custom")
	_preset.set_item_disabled(PRESETS.size(), true)
	_preset.item_selected.connect(func(index: int) -> void: _send(PRESETS.values()[index]))
	_outage.text = "Disconnect for %d s" % (OUTAGE_MSEC / 1000.0)
	_outage.pressed.connect(outage_requested.emit.bind(OUTAGE_MSEC))
	var bar := HBoxContainer.new()
	for control: Control in [_label("Preset"), _preset, _outage, _note]:
		bar.add_child(control)
	add_child(bar)
	var grid := GridContainer.new()
	grid.columns = 4
	grid.add_theme_constant_override(&"h_separation", Style.scaled(12))
	for key: String in FIELDS:
		var field := SpinBox.new()
		field.suffix = FIELDS[key][1]
		field.max_value = FIELDS[key][2]
		field.step = 0.1 if field.suffix == "%" else 1.0
		field.value = FIELDS[key][3]
		field.custom_minimum_size.x = Style.scaled(130)
		field.value_changed.connect(func(value: float) -> void: _send(_reported.merged({key: value}, true)))
		_fields[key] = field
		grid.add_child(_label(FIELDS[key][0]))
		grid.add_child(field)
	add_child(grid)


## [param status] is empty while the game is not running.
func show_status(status: Dictionary) -> void:
	var is_usable: bool = not status.get("is_hosting", true)
	_preset.disabled = not is_usable
	_outage.disabled = not is_usable
	for key in _fields:
		_fields[key].editable = is_usable
	if is_usable:
		_note.text = "Applies to this instance, in both directions."
	else:
		_note.text = "This instance runs the server, so it has no network to emulate. Choose another session." if status else ""
	# Unchanged values would overwrite what the user is typing.
	if status.get("conditions", {}) != _reported:
		_show(status.get("conditions", {}))


func is_emulating() -> bool:
	return _preset.selected != 0 and not _preset.disabled


func _send(conditions: Dictionary) -> void:
	_show(conditions)
	conditions_changed.emit(conditions)


func _show(conditions: Dictionary) -> void:
	_reported = _complete(conditions)
	for key in _fields:
		_fields[key].set_value_no_signal(_reported[key])
	var index := PRESETS.values().map(_complete).find(_reported)
	_preset.select(index if index >= 0 else PRESETS.size())


func _complete(conditions: Dictionary) -> Dictionary:
	var all := {}
	for key: String in FIELDS:
		all[key] = conditions.get(key, FIELDS[key][3])
	return all


func _label(text: String) -> Label:
	var label := Label.new()
	label.text = text
	return label
