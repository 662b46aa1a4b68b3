extends "touches.gd"
## Keeps an XRToolsInteractableAreaButton down while any player presses it. This node stands in for
## the other players' fingers, so XR Tools animates the button and emits its signals.

@onready var _button := get_parent()


func _ready() -> void:
	_button.connect(&"button_pressed", _look.unbind(1))
	_button.connect(&"button_released", _look.unbind(1))


# No signal tells that this player joins or leaves another one on the button.
func _physics_process(_delta: float) -> void:
	_look()


func _look() -> void:
	var items: Dictionary = _button.get(&"_trigger_items")
	set_physics_process(not items.is_empty())
	for item: Variant in items:
		if is_instance_valid(item) and item != self and _is_own(item):
			_touch(1)
			return
	_touch(0)


## Whether an item presses the button only in this game. A replicated body presses it in every game,
## and a report would repeat that press. A held pickable has other collision layers for its holder.
func _is_own(item: Node) -> bool:
	while item != null and not item.is_ancestor_of(_button):
		for index in item.get_child_count():
			var synced := item.get_child(index) as SyncedNode
			if synced != null:
				return synced.is_owner()
		item = item.get_parent()
	return true


func _on_touched(parts: int) -> void:
	if parts != 0:
		_button.call(&"_on_button_entered", self)
	else:
		_button.call(&"_on_button_exited", self)
