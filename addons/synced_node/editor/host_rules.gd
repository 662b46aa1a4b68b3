extends "export_scene_rules.gd"
## Keeps the scene rules with which a hosting game checks its guests. As a main script, it writes
## them to the cache.
##
## A cached file is named after the state of the project that it describes, and appears only when it
## is complete. A game can therefore be given its name in advance, and never reads outdated rules.

## Tells a game that the editor runs where the rules are.
const VARIABLE := "SYNCED_HOST_RULES"
## Where an exported game has them, in one file for each scene that it contains.
const EXPORTED_FOLDER := "res://addons/synced_node/scene_rules"
const FOLDER := "res://.godot/synced_host_rules"
## The files that can change a scene. An import rewrites its .import file.
const SOURCES: PackedStringArray = ["tscn", "scn", "tres", "res", "gd", "cs", "godot", "import", "so", "dll", "dylib"]
## Larger files are compared by their modification time, because reading them would delay a run.
const HASHED_BYTES_MAX := 1 << 20


func _initialize() -> void:
	# A game works without the file, so a broken scene is reported only where it is used.
	Engine.print_error_messages = false
	var file := OS.get_cmdline_user_args()[0]
	var unfinished := "%s.%d" % [file, OS.get_process_id()]
	if Engine.has_singleton("SyncedSession") and _export(unfinished) and cached_file() == file:
		DirAccess.rename_absolute(unfinished, file)
	DirAccess.remove_absolute(unfinished)
	for autoload in root.get_children():
		autoload.free()
	quit()


## Returns the absolute path of the rules for the saved state of the project. They may be missing.
static func cached_file() -> String:
	var states := PackedStringArray()
	for path in Project.files("res://", SOURCES):
		# Saving before a run can rewrite a file without changing it.
		var is_hashed := path.get_extension() != "import" and FileAccess.get_size(path) <= HASHED_BYTES_MAX
		states.append(path + (FileAccess.get_md5(path) if is_hashed else str(FileAccess.get_modified_time(path))))
	return ProjectSettings.globalize_path(FOLDER).path_join("\n".join(states).md5_text() + ".json")


## Starts to write the [method cached_file]. Returns the id of the process, or -1.
static func write_in_background(file: String) -> int:
	return OS.create_process(Project.godot(), _prepare(file))


## Returns the current rules, or nothing if they cannot be written.
static func read() -> PackedByteArray:
	var file := cached_file()
	if not FileAccess.file_exists(file):
		OS.execute(Project.godot(), _prepare(file), [], true)
	return FileAccess.get_file_as_bytes(file)


## Divides rules into those of each scene's file. Returns the name and the text of each part by
## that file. The names keep the order in which the rules of the scenes apply.
static func split(text: String) -> Dictionary[String, PackedStringArray]:
	var rules := parse(text)
	var keys: Array = rules["opened"].map(func(place: Dictionary) -> String: return place["scene"])
	var parts: Dictionary[String, PackedStringArray] = {}
	var scenes: Dictionary[String, Dictionary] = {}
	for key: String in keys + rules["scenes"].keys():
		scenes.get_or_add(key.get_slice("::", 0), {})[key] = rules["scenes"][key]
	for file in scenes:
		var opened: Array = rules["opened"].filter(func(place: Dictionary) -> bool: return place["scene"] in scenes[file])
		var part := {"protocol": int(rules["protocol"]), "opened": opened, "scenes": scenes[file]}
		parts[file] = ["%06d.json" % parts.size(), stringify(part)]
	return parts


## Removes the outdated files, and returns the arguments of a process that writes [param file].
static func _prepare(file: String) -> PackedStringArray:
	var folder := file.get_base_dir()
	DirAccess.make_dir_recursive_absolute(folder)
	for old in DirAccess.get_files_at(folder):
		DirAccess.remove_absolute(folder.path_join(old))
	# The process would otherwise rotate the log of the game that starts beside it.
	return [
		"--headless", "--quiet", "--no-header", "--log-file", folder.path_join("godot.log"),
		"--path", ProjectSettings.globalize_path("res://"),
		"--script", "res://addons/synced_node/editor/host_rules.gd", "--", file,
	]
