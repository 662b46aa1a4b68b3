@tool
extends EditorPlugin
## Adds the property picker of [SyncedNode] and the scene picker of [SyncedSpawner] to the
## inspector and a tab to the debugger, keeps configuration warnings up to date, and exports scene
## rules for dedicated servers.

## Not preloaded, because the scripts refer to the extension's classes.
const INSPECTOR_PLUGIN := "res://addons/synced_node/editor/inspector_plugin.gd"
const DEBUGGER_PLUGIN := "res://addons/synced_node/editor/debugger/debugger_plugin.gd"
const EXTENSION := "res://addons/synced_node/synced_node.gdextension"
const ExportSceneRules := preload("res://addons/synced_node/editor/export_scene_rules.gd")
const EXPORT_ITEM := "Export Scene Rules for Servers"
const LEVELS := "synced_node/levels/scenes"
const WARNING_CLASSES: PackedStringArray = ["SyncedNode", "SyncedSpawner", "SyncedGrab", "SyncedVoice"]

var _inspector_plugin: EditorInspectorPlugin
var _debugger_plugin: EditorDebuggerPlugin


func _enter_tree() -> void:
	if not ClassDB.class_exists("SyncedNode"):
		var fault := "SyncedNode is not loaded: %s" % _missing_extension()
		push_error(fault)
		EditorInterface.get_editor_toaster().push_toast(fault, EditorToaster.SEVERITY_ERROR)
		return
	_inspector_plugin = (load(INSPECTOR_PLUGIN) as GDScript).new()
	add_inspector_plugin(_inspector_plugin)
	_debugger_plugin = (load(DEBUGGER_PLUGIN) as GDScript).new()
	add_debugger_plugin(_debugger_plugin)
	_add_setting(LEVELS, PackedStringArray())
	ProjectSettings.add_property_info({name = LEVELS, type = TYPE_PACKED_STRING_ARRAY, hint = PROPERTY_HINT_TYPE_STRING, hint_string = "4/13:*.tscn,*.scn"})
	_add_setting(ExportSceneRules.LEVEL_PARENTS, PackedStringArray())
	_add_setting(ExportSceneRules.BALANCES, PackedStringArray())
	add_tool_menu_item(EXPORT_ITEM, _export_scene_rules)
	get_undo_redo().history_changed.connect(_update_warnings)  # On a new action.
	get_undo_redo().version_changed.connect(_update_warnings)  # On undo or redo.


func _exit_tree() -> void:
	if _inspector_plugin == null:
		return
	get_undo_redo().history_changed.disconnect(_update_warnings)
	get_undo_redo().version_changed.disconnect(_update_warnings)
	remove_tool_menu_item(EXPORT_ITEM)
	remove_inspector_plugin(_inspector_plugin)
	_inspector_plugin = null
	remove_debugger_plugin(_debugger_plugin)
	_debugger_plugin = null


## Makes a setting appear in the project settings.
func _add_setting(name: String, default: Variant) -> void:
	if not ProjectSettings.has_setting(name):
		ProjectSettings.set_setting(name, default)
	ProjectSettings.set_initial_value(name, default)
	ProjectSettings.set_as_basic(name, true)


func _export_scene_rules() -> void:
	EditorInterface.save_all_scenes()
	var is_exported := ExportSceneRules.run([]) == 0
	var toaster := EditorInterface.get_editor_toaster()
	if is_exported:
		toaster.push_toast("Exported %s. Pass it to synced serve --scene-rules." % ExportSceneRules.DEFAULT_FILE)
	else:
		toaster.push_toast("Could not export the scene rules. See the Output panel for details.", EditorToaster.SEVERITY_ERROR)


## Any change to the scene can add or resolve a warning on any node.
func _update_warnings() -> void:
	var scene := EditorInterface.get_edited_scene_root()
	if scene == null:
		return
	for type in WARNING_CLASSES:
		for node in scene.find_children("*", type):
			node.update_configuration_warnings()


## Returns why the extension is not loaded, and how to fix it.
func _missing_extension() -> String:
	var extension := ConfigFile.new()
	extension.load(EXTENSION)
	for platform in extension.get_section_keys("libraries"):
		if Array(platform.split(".")).all(OS.has_feature):
			var library: String = extension.get_value("libraries", platform)
			if FileAccess.file_exists(library):
				return "restart the editor. If that does not help, see the first error in the Output panel for why %s cannot be loaded." % library
			return "the library for %s is missing. It belongs at %s. To build it, run scripts/build-extension in the source repository." % [platform, library]
	return "there is no library for this platform, %s %s." % [OS.get_name(), Engine.get_architecture_name()]
