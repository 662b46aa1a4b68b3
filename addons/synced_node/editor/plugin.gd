@tool
extends EditorPlugin
## Adds the property picker of [SyncedNode] and the scene picker of [SyncedSpawner] to the
## inspector and a tab to the debugger, draws grabs and sockets, keeps configuration warnings up to
## date, checks the library of an export, and exports
## scene rules for dedicated servers and hosting games.

# This script must compile without the extension, and in versions of Godot that are too old for it.
# It therefore preloads only the script that explains those cases.
const INSPECTOR_PLUGIN := "res://addons/synced_node/editor/inspector_plugin.gd"
const DEBUGGER_PLUGIN := "res://addons/synced_node/editor/debugger/debugger_plugin.gd"
const GIZMO_PLUGIN := "res://addons/synced_node/editor/gizmo_plugin.gd"
const EXPORT_PLUGIN := "res://addons/synced_node/editor/export_plugin.gd"
const EXPORT_SCENE_RULES := "res://addons/synced_node/editor/export_scene_rules.gd"
const HOST_RULES := "res://addons/synced_node/editor/host_rules.gd"
const LibraryCheck := preload("res://addons/synced_node/library_check.gd")
const EXPORT_ITEM := "Export Scene Rules for Servers"
const LEVELS := "synced_node/levels/scenes"
## The values of EditorToaster.Severity, which Godot has only since 4.4.
const TOAST_INFO := 0
const TOAST_ERROR := 2
const WARNING_CLASSES: PackedStringArray = ["SyncedNode", "SyncedSpawner", "SyncedGrab", "SyncedVoice", "SyncedPlayerData"]

var _inspector_plugin: EditorInspectorPlugin
var _debugger_plugin: EditorDebuggerPlugin
var _gizmo_plugin: EditorNode3DGizmoPlugin
var _export_plugin: EditorExportPlugin
var _scene_rules: GDScript
var _host_rules: GDScript
## The process that writes the rules for the last run, or -1.
var _rules_process := -1


func _enter_tree() -> void:
	if not ClassDB.class_exists("SyncedNode"):
		var fault := LibraryCheck.why_not_loaded()
		push_error(fault)
		_toast(fault, TOAST_ERROR)
		return
	_inspector_plugin = (load(INSPECTOR_PLUGIN) as GDScript).new()
	add_inspector_plugin(_inspector_plugin)
	_debugger_plugin = (load(DEBUGGER_PLUGIN) as GDScript).new()
	add_debugger_plugin(_debugger_plugin)
	_gizmo_plugin = (load(GIZMO_PLUGIN) as GDScript).new()
	add_node_3d_gizmo_plugin(_gizmo_plugin)
	_export_plugin = (load(EXPORT_PLUGIN) as GDScript).new()
	add_export_plugin(_export_plugin)
	_scene_rules = load(EXPORT_SCENE_RULES)
	_host_rules = load(HOST_RULES)
	_add_setting(LEVELS, PackedStringArray())
	ProjectSettings.add_property_info({name = LEVELS, type = TYPE_PACKED_STRING_ARRAY, hint = PROPERTY_HINT_TYPE_STRING, hint_string = "4/13:*.tscn,*.scn"})
	_add_setting(_scene_rules.LEVEL_PARENTS, PackedStringArray())
	_add_setting(_scene_rules.BALANCES, PackedStringArray())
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
	remove_node_3d_gizmo_plugin(_gizmo_plugin)
	_gizmo_plugin = null
	remove_export_plugin(_export_plugin)
	_export_plugin = null
	_stop_writing_rules()
	OS.unset_environment(_host_rules.VARIABLE)
	_host_rules = null


## Runs before each run, after the scenes have been saved. The game inherits the environment.
func _build() -> bool:
	if _host_rules == null:
		return true
	var file: String = _host_rules.cached_file()
	if file != OS.get_environment(_host_rules.VARIABLE):
		_stop_writing_rules()
	OS.set_environment(_host_rules.VARIABLE, file)
	if not FileAccess.file_exists(file) and not _is_writing_rules():
		_rules_process = _host_rules.write_in_background(file)
	return true


func _is_writing_rules() -> bool:
	if _rules_process != -1 and not OS.is_process_running(_rules_process):
		_rules_process = -1
	return _rules_process != -1


func _stop_writing_rules() -> void:
	if _is_writing_rules():
		OS.kill(_rules_process)
	_rules_process = -1


## Makes a setting appear in the project settings.
func _add_setting(name: String, default: Variant) -> void:
	if not ProjectSettings.has_setting(name):
		ProjectSettings.set_setting(name, default)
	ProjectSettings.set_initial_value(name, default)
	ProjectSettings.set_as_basic(name, true)


func _export_scene_rules() -> void:
	EditorInterface.save_all_scenes()
	if _scene_rules.run(PackedStringArray()) == 0:
		_toast("Exported %s. Pass it to synced serve --scene-rules." % _scene_rules.DEFAULT_FILE, TOAST_INFO)
	else:
		_toast("Could not export the scene rules. See the Output panel for details.", TOAST_ERROR)


## Any change to the scene can add or resolve a warning on any node, or move a grip point.
func _update_warnings() -> void:
	var scene := EditorInterface.get_edited_scene_root()
	if scene == null:
		return
	for type in WARNING_CLASSES:
		for node in scene.find_children("*", type):
			node.update_configuration_warnings()
	for node in scene.find_children("*", "SyncedGrab") + scene.find_children("*", "SyncedSocket"):
		var drawn := node if node is Node3D else node.get_parent()
		if drawn is Node3D:
			drawn.update_gizmos()


func _toast(text: String, severity: int) -> void:
	var editor := Engine.get_singleton("EditorInterface")
	if editor.has_method("get_editor_toaster"):
		editor.call("get_editor_toaster").push_toast(text, severity)
