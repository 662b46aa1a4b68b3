extends Node
## Lets an XRToolsStaging load the levels of [method SyncedSession.change_level].

## The level to load once the staging is idle, because it cannot be interrupted.
var _next := ""

@onready var _staging := get_parent()
@onready var _is_loading: bool = _staging.get(&"current_scene") == null


func _init() -> void:
	name = "SyncedStaging"


func _enter_tree() -> void:
	if not SyncedSession.level_loader.is_valid():
		SyncedSession.level_loader = _request


func _ready() -> void:
	_staging.connect(&"scene_exiting", _set_loading.bind(true).unbind(2))
	_staging.connect(&"scene_visible", _set_loading.bind(false).unbind(2))


func _exit_tree() -> void:
	if SyncedSession.level_loader == _request:
		SyncedSession.level_loader = Callable()


func _process(_delta: float) -> void:
	if _next.is_empty() or _is_loading:
		return
	# No signal precedes the fade at the start of a change.
	var fade: Tween = _staging.get(&"_tween")
	if fade == null or not fade.is_running():
		var level := _next
		_next = ""
		_staging.call(&"load_scene", level)


func _request(level: String) -> void:
	_next = level


func _set_loading(is_loading: bool) -> void:
	_is_loading = is_loading
