extends Node3D
## Holds an XRToolsPickable in place of another player's hand, so that the pickable has the state
## and emits the signals of a held one. Its attachment moves it.

var picked_up_ranged := false


func _init() -> void:
	name = "SyncedRemoteHand"
	top_level = true


func _ready() -> void:
	_process(0.0)


# A pickable may follow its holder in physics ticks, when a kinematic body still has its old pose.
func _process(_delta: float) -> void:
	global_transform = get_parent().global_transform


func drop_object() -> void:
	# A game's own pickable may take no arguments.
	if get_parent().get_method_argument_count(&"let_go") == 0:
		get_parent().call(&"let_go")
	else:
		get_parent().call(&"let_go", self, Vector3.ZERO, Vector3.ZERO)
