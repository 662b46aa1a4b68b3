extends SceneTree
## Exports the settings of the project's synced nodes to a file for dedicated servers: synced serve
## --scene-rules FILE.
##
##   godot --headless --script res://addons/synced_node/editor/export_scene_rules.gd -- [FILE]
##
## Exits with code 0 if every scene could be read. Of the scenes' scripts, only _init() runs.

const Project := preload("res://addons/synced_node/testing/project.gd")
const DEFAULT_FILE := "res://scene_rules.json"
## The setting that lists the nodes to which the game's scripts add scenes.
const LEVEL_PARENTS := "synced_node/servers/level_parents"
## The setting that lists the synced properties whose amounts players can move, but not create.
const BALANCES := "synced_node/servers/balances"
const SCENE_EXTENSIONS: PackedStringArray = ["tscn", "scn"]

## Godot parses every JSON number as a float, so the values of these keys are kept as strings until
## the file is written.
const INTEGER_KEY := '("(?:team|radius_cm|owner_only|saved|limit_per_player)":)'

## The description of each scene, by file path.
var _scenes := {}
## The name of each scene's root.
var _names := {}
## The name at which the session's paths start when a scene is the level.
var _level_names := {}
## The levels that are instantiated in other scenes, as entries of [method _opened].
var _inner_levels: Array[Dictionary] = []
var _failed := false


func _init() -> void:
	if not Engine.has_singleton("SyncedSession"):
		Project.skip_autoloads()


func _initialize() -> void:
	var arguments := OS.get_cmdline_user_args()
	var code := 1
	if Engine.has_singleton("SyncedSession"):
		if _export(DEFAULT_FILE if arguments.is_empty() else arguments[0]):
			code = 0
	else:
		code = _export_after_import(arguments)
	for autoload in root.get_children():
		autoload.free()
	quit(code)


## In a project that has never been opened, the extension loads only in a new process after the
## import.
func _export_after_import(arguments: PackedStringArray) -> int:
	if FileAccess.file_exists(Project.EXTENSION_LIST):
		printerr("SyncedNode is not loaded. See the first error above for the cause.")
		return 1
	if not Project.import():
		return 1
	return run(arguments)


## Runs the export in a separate process, and prints its output.
static func run(arguments: PackedStringArray) -> int:
	var output := []
	var command: PackedStringArray = [
		"--headless", "--no-header", "--path", ProjectSettings.globalize_path("res://"),
		"--script", "res://addons/synced_node/editor/export_scene_rules.gd", "--",
	]
	var code := OS.execute(Project.godot(), command + arguments, output, true)
	print("".join(output).strip_edges())
	return code


## Reads rules, and keeps the values of [constant INTEGER_KEY] as strings.
static func parse(text: String) -> Dictionary:
	return JSON.parse_string(RegEx.create_from_string(INTEGER_KEY + r" ?(\d+)").sub(text, '$1"$2"', true))


## The inverse of [method parse].
static func stringify(rules: Dictionary) -> String:
	var text := JSON.stringify(rules, "  ", false)
	return RegEx.create_from_string(INTEGER_KEY + r' "(\d+)"').sub(text, "$1 $2", true) + "\n"


## Returns whether the file was written. A script error also makes this return false.
func _export(path: String) -> bool:
	var pending := Array(Project.files("res://", SCENE_EXTENSIONS))
	pending = pending.filter(func(scene: String) -> bool: return not scene.begins_with("res://addons/"))
	for scene: String in pending:
		# A spawner may list scenes from addons.
		for spawner: Dictionary in _describe(scene).get("spawners", []):
			pending.append_array(spawner["scenes"])
	if _failed:
		return false
	var opened := _opened()
	_warn_of_conflicts(opened)
	var rules := {"protocol": Engine.get_singleton("SyncedSession").call("_get_protocol_version"), "opened": opened, "scenes": _scenes}
	rules["balances"] = ProjectSettings.get_setting(BALANCES, PackedStringArray())
	DirAccess.make_dir_recursive_absolute(path.get_base_dir())
	var file := FileAccess.open(path, FileAccess.WRITE)
	if file == null:
		printerr("Cannot write %s: %s" % [path, error_string(FileAccess.get_open_error())])
		return false
	file.store_string(stringify(rules))
	print("Wrote %s with the rules of %d scenes." % [path, _scenes.size()])
	return true


## Returns the description of a scene, or an empty dictionary if it was already described.
func _describe(path: String) -> Dictionary:
	if path in _names:
		return {}
	var scene := load(path) as PackedScene
	var instance := scene.instantiate() if scene != null else null
	if instance == null:
		printerr("Cannot open %s. If the game does not use it, add an empty .gdignore file to its folder." % path)
		_failed = true
		return {}
	_names[path] = String(instance.name)
	_level_names[path] = Engine.get_singleton("SyncedSession").call("_get_root_name", instance)
	for inner in instance.find_children("*"):
		_describe_level(inner, "%s::%s" % [path, instance.get_path_to(inner)])
	var described := _add_scene(instance, path)
	instance.free()
	return described


## Describes a level inside another scene on its own, because that scene may override its settings.
func _describe_level(node: Node, key: String) -> void:
	var level_name: String = Engine.get_singleton("SyncedSession").call("_get_root_name", node)
	if level_name != "":
		_add_scene(node, key)
		if key in _scenes:
			_inner_levels.append({"path": level_name, "scene": key})


func _add_scene(instance: Node, key: String) -> Dictionary:
	var text: String = Engine.get_singleton("SyncedSession").call("_describe_scene", instance)
	var described: Dictionary = parse(text)
	if not (described["nodes"].is_empty() and described["spawners"].is_empty()) or "player_data" in described:
		_scenes[key] = described
	return described


## Lists the tree paths at which each scene can be opened. The main scene comes first, so that its
## rules win if another scene has nodes at the same paths.
func _opened() -> Array[Dictionary]:
	var opened: Array[Dictionary] = _inner_levels.duplicate()
	var files := _scenes.keys().filter(func(key: String) -> bool: return key in _names)
	var main: String = ProjectSettings.get_setting("application/run/main_scene", "")
	if main.begins_with("uid://"):
		main = ResourceUID.get_id_path(ResourceUID.text_to_id(main))
	if main in files:
		files.erase(main)
		files.push_front(main)
	var parents: PackedStringArray = ProjectSettings.get_setting(LEVEL_PARENTS, PackedStringArray())
	for file: String in files:
		opened.append({"path": _level_names[file], "scene": file})
		for parent in parents:
			opened.append({"path": parent.trim_prefix("/root/").path_join(_names[file]), "scene": file})
	for setting in ProjectSettings.get_property_list():
		var autoload: String = setting["name"]
		if autoload.begins_with("autoload/"):
			var singleton := load((ProjectSettings.get_setting(autoload) as String).trim_prefix("*")) as PackedScene
			if singleton != null and singleton.resource_path in _scenes:
				opened.append({"path": autoload.trim_prefix("autoload/"), "scene": singleton.resource_path})
	return opened


func _warn_of_conflicts(opened: Array[Dictionary]) -> void:
	var first := {}
	for place in opened.filter(func(place: Dictionary) -> bool: return not "/" in place["path"]):
		var synced := {}
		for node: Dictionary in _scenes[place["scene"]]["nodes"]:
			synced.get_or_add(node["root"], node["path"])
		for node: Dictionary in _scenes[place["scene"]]["nodes"]:
			var path: String = (place["path"] as String).path_join(node["path"])
			var rules := [node, _synced_ancestors(node["root"], synced)]
			var known: Array = first.get_or_add(path, [rules, place["scene"]])
			if known[0] != rules:
				print("%s has different rules in %s and %s. The first scene's rules are used. Rename the root of one of the scenes." % [path, known[1], place["scene"]])


## Returns the SyncedNodes above a root, which decide its anchor on a server. [param synced] has the
## path of each SyncedNode by that of its root.
static func _synced_ancestors(path: String, synced: Dictionary) -> Array:
	var ancestors := []
	while path != path.get_base_dir():
		path = path.get_base_dir()
		ancestors.append(synced[path] if path in synced else "")
	return ancestors
