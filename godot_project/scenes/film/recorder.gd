class_name Recorder
extends Node
## Records this player's view in each physics tick, so that it can be rendered later at any speed.
## See [Recording].

var _file: FileAccess
## The roots of all SyncedNodes, by path, and the names of their confirmed properties.
var _roots: Dictionary[NodePath, Node3D] = {}
var _properties: Dictionary[NodePath, PackedStringArray] = {}
var _is_outdated := true
## The last recorded state of each node: its scene, transform and confirmed properties by name.
var _written: Dictionary[NodePath, Array] = {}


func _init(path: String) -> void:
	_file = FileAccess.open(path, FileAccess.WRITE)
	if _file == null:
		push_error("cannot write %s: %s" % [path, error_string(FileAccess.get_open_error())])


func _ready() -> void:
	set_physics_process(_file != null)
	get_tree().tree_changed.connect(func() -> void: _is_outdated = true)
	if _file != null:
		_file.store_var(SyncedSession.get_player_id())


## Unchanged nodes are omitted, and removed nodes are recorded as null.
func _physics_process(_delta: float) -> void:
	var changes := {}
	if _is_outdated:
		_find_roots()
		for path: NodePath in _written.keys():
			if not path in _roots:
				changes[path] = null
				_written.erase(path)
	for path in _roots:
		var thing := _describe(_roots[path], _properties[path])
		if thing != _written.get(path):
			changes[path] = thing
			_written[path] = thing
	_file.store_var([SyncedSession.get_session_time_usec(), changes])


func _find_roots() -> void:
	_is_outdated = false
	_roots.clear()
	var game := get_tree().current_scene
	for synced: SyncedNode in game.find_children("*", "SyncedNode", true, false):
		var path := game.get_path_to(synced.get_root())
		_roots[path] = synced.get_root() as Node3D
		_properties[path] = synced.confirmed_properties


func _describe(root: Node3D, names: PackedStringArray) -> Array:
	var properties := {}
	for property in names:
		properties[property] = root.get(property)
	return [root.scene_file_path, root.transform, properties]
