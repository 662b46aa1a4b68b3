extends Node3D
## Holds an XRToolsPickable in place of another player's hand, so that the pickable has the state
## and emits the signals of a held one. Its attachment moves it.

var picked_up_ranged := false
## Whether the holder is a hand, as opposed to a holster. Only then does the pickable get a controller.
var is_hand := false:
	set(value):
		is_hand = value
		_set_controller_of(get_parent().get(&"_grab_driver"))

## Stands in for the other player's controller. It has no tracker, so it reports no input.
var _controller: XRController3D


func _init() -> void:
	name = "SyncedRemoteHand"
	top_level = true


func _ready() -> void:
	_process(0.0)


# A pickable may follow its holder in physics ticks, when a kinematic body still has its old pose.
func _process(_delta: float) -> void:
	global_transform = get_parent().global_transform


func pick_up_object(pickable: Node3D) -> void:
	# XR Tools adds its driver beside the pickable, just before the signals in which scripts
	# remember their controller.
	var parent := pickable.get_parent()
	parent.child_entered_tree.connect(_set_controller_of)
	pickable.call(&"pick_up", self)
	if is_instance_valid(parent):
		parent.child_entered_tree.disconnect(_set_controller_of)


func drop_object() -> void:
	# A game's own pickable may take no arguments.
	if get_parent().get_method_argument_count(&"let_go") == 0:
		get_parent().call(&"let_go")
	else:
		get_parent().call(&"let_go", self, Vector3.ZERO, Vector3.ZERO)


func _set_controller_of(driver: Variant) -> void:
	var grab: Variant = driver.get(&"primary") if is_instance_valid(driver) else null
	if grab is Object and grab.get(&"by") == self:
		if is_hand and _controller == null:
			_add_controller()
		grab.set(&"controller", _controller if is_hand else null)


## Scripts also look for a hand or a rumbler below their controller, so the stand-in gets idle nodes
## with the names that this player's controllers have.
func _add_controller() -> void:
	_controller = XRController3D.new()
	_controller.name = "Controller"
	# A script that turns the pickable toward its controller needs a direction.
	_controller.position = Vector3(0, -0.02, 0.05)
	add_child(_controller)
	var camera := get_viewport().get_camera_3d()
	for own in camera.get_parent().get_children() if camera is XRCamera3D else []:
		if own is XRController3D:
			_imitate_children(own, _controller, [own, own.owner])


## Leaves out the insides of instanced scenes, which have other [param owners].
func _imitate_children(original: Node, copy: Node, owners: Array) -> void:
	for child in original.get_children():
		if child.owner not in owners or copy.get_children().any(func(other: Node) -> bool: return other.name == child.name):
			continue
		var is_rumbler: bool = child.get_script() != null and child.get_script().get_global_name() == &"XRToolsRumbler"
		var idle: Node = child.get_script().new() if is_rumbler else Node3D.new()
		idle.name = child.name
		copy.add_child(idle)
		idle.owner = _controller
		_imitate_children(child, idle, owners)
