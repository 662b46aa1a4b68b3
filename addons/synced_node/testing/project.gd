extends RefCounted
## Project helpers for the addon's command line tools.

const EXTENSION_LIST := "res://.godot/extension_list.cfg"


## Returns the GODOT environment variable if it is set, or else the path of the running executable.
static func godot() -> String:
	return OS.get_environment("GODOT") if OS.has_environment("GODOT") else OS.get_executable_path()


## Keeps the game's autoloads from starting in this process, where they would print errors until the
## project is imported. Call it in the main script's [method Object._init].
static func skip_autoloads() -> void:
	for setting in ProjectSettings.get_property_list():
		if setting["name"].begins_with("autoload/"):
			ProjectSettings.set_setting(setting["name"], null)


## Imports a project that has never been opened. Extensions are listed first, because an import that
## finds an unlisted extension crashes on exit (godotengine/godot#111048).
static func import() -> bool:
	if FileAccess.file_exists(EXTENSION_LIST):
		return true
	print("importing the project")
	DirAccess.make_dir_recursive_absolute(EXTENSION_LIST.get_base_dir())
	var list := FileAccess.open(EXTENSION_LIST, FileAccess.WRITE)
	list.store_string("\n".join(files("res://", ["gdextension"])))
	list.close()
	var output := []
	var code := OS.execute(godot(), ["--headless", "--path", ProjectSettings.globalize_path("res://"), "--import"], output, true)
	if code != 0:
		DirAccess.remove_absolute(EXTENSION_LIST)
		printerr("%s\nThe import ended with exit code %d." % ["".join(output), code])
	return code == 0


## Returns all files below a folder that have one of these extensions.
static func files(folder: String, extensions: PackedStringArray) -> PackedStringArray:
	var found := PackedStringArray()
	if FileAccess.file_exists(folder.path_join(".gdignore")):
		return found
	for file in DirAccess.get_files_at(folder):
		if file.get_extension() in extensions:
			found.append(folder.path_join(file))
	for inner in DirAccess.get_directories_at(folder):
		if not inner.begins_with("."):
			found.append_array(files(folder.path_join(inner), extensions))
	return found
