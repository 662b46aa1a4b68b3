class_name Recording
extends RefCounted
## A player's view, as recorded by a [Recorder].

var player_id := 0
var begins_usec := 0
var ends_usec := 0

var _ticks: Array = []
var _next := 0
var _things := {}


func _init(path: String) -> void:
	var file := FileAccess.open(path, FileAccess.READ)
	if file == null:
		push_error("cannot read %s: %s" % [path, error_string(FileAccess.get_open_error())])
		return
	player_id = file.get_var()
	while file.get_position() < file.get_length():
		var tick: Variant = file.get_var()
		if tick == null:
			break  # The player was killed.
		_ticks.append(tick)
	begins_usec = _ticks[0][0]
	ends_usec = _ticks[-1][0]


## Applies the state at [param at_usec] to a game that has no session. The time must not decrease
## between calls.
func show_in(game: Node, at_usec: int) -> void:
	while _next < _ticks.size() and _ticks[_next][0] <= at_usec:
		_things.merge(_ticks[_next][1], true)
		_next += 1
	for path: NodePath in _things:
		if _things[path] != null:
			_show(game, path, _things[path])
	for synced: SyncedNode in game.find_children("*", "SyncedNode", true, false):
		var root := synced.get_root() as Node3D
		root.visible = _things.get(game.get_path_to(root)) != null


func _show(game: Node, path: NodePath, thing: Array) -> void:
	var root := game.get_node_or_null(path) as Node3D
	var is_new := root == null
	if is_new:
		root = (load(thing[0]) as PackedScene).instantiate()
		root.name = path.get_name(path.get_name_count() - 1)
	root.transform = thing[1]
	for property: String in thing[2]:
		if root.get(property) != thing[2][property]:
			root.set(property, thing[2][property])
	if is_new:
		game.get_node(path.slice(0, -1)).add_child(root)
