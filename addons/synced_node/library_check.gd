class_name _SyncedLibraryCheck
extends ResourceFormatSaver
## Ends a game whose extension is not loaded with one message, before its scripts fail to compile.
##
## This class saves nothing. Godot instantiates every named [ResourceFormatSaver] before it loads
## the autoloads and the main scene, so the check needs no entry in the project's settings.

# This script must compile without the extension, and in versions of Godot that are too old for it.

const EXTENSION := "res://addons/synced_node/synced_node.gdextension"


func _init() -> void:
	# The editor must stay open, and the plugin reports the fault there. An export may leave out the
	# extension on purpose.
	if Engine.is_editor_hint() or ClassDB.class_exists("SyncedNode") or not FileAccess.file_exists(EXTENSION):
		return
	var fault := why_not_loaded()
	printerr(fault)
	Engine.print_error_messages = false
	if DisplayServer.get_name() != "headless":
		OS.alert(fault, ProjectSettings.get_setting("application/config/name"))
	var tree := Engine.get_main_loop() as SceneTree
	if tree != null:
		tree.quit(1)
		# The game runs for one more frame, in which a script could quit with another code.
		tree.root.tree_exiting.connect(tree.quit.bind(1))


## Returns why the extension is not loaded in this process, and how to fix it.
static func why_not_loaded() -> String:
	return "SyncedNode is not loaded: %s" % _cause()


## Returns why the project has no library for a platform, or an empty string if it has one.
## [param has_feature] tells whether the platform has a feature tag.
static func why_no_library(platform: String, has_feature: Callable, remedy: String) -> String:
	var key := _library_key(has_feature)
	if key.is_empty():
		return "there is no library for %s. See addons/synced_node/docs/platforms.md for the supported platforms." % platform
	var library: String = _extension().get_value("libraries", key)
	if FileAccess.file_exists(library):
		return ""
	return "the library for %s is missing. It belongs at %s. %s" % [key, library, remedy]


static func _cause() -> String:
	var needed := str(_extension().get_value("configuration", "compatibility_minimum"))
	var version := Engine.get_version_info()
	var running := "%d.%d.%d" % [version["major"], version["minor"], version["patch"]]
	if running.naturalnocasecmp_to(needed) < 0:
		return "it needs Godot %s or later, and this is Godot %s. Use a newer Godot." % [needed, running]
	var platform := "%s %s" % [OS.get_name(), Engine.get_architecture_name()]
	var has_feature := func(tag: String) -> bool: return OS.has_feature(tag)
	var key := _library_key(has_feature)
	if not OS.has_feature("editor") and not key.is_empty():
		var file: String = _extension().get_value("libraries", key).get_file()
		return "the game's library %s is missing or cannot be loaded. Install the game again, with all of its files." % file
	var fault := why_no_library(platform, has_feature, "To build it, run scripts/install in the source repository.")
	if fault.is_empty():
		return "open the project in the editor, or restart the editor. If that does not help, see Godot's first error for why %s cannot be loaded." % _extension().get_value("libraries", key)
	return fault


static func _library_key(has_feature: Callable) -> String:
	for key in _extension().get_section_keys("libraries"):
		if Array(key.split(".")).all(has_feature):
			return key
	return ""


static func _extension() -> ConfigFile:
	var extension := ConfigFile.new()
	extension.load(EXTENSION)
	return extension
