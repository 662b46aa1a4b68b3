@tool
extends EditorExportPlugin
## Reports an export that lacks its library or an Android permission. Adds the check that the game
## runs when it starts, the data of voice chat, and the scene rules for hosting.

const AndroidPermissions := preload("android_permissions.gd")
const HostRules := preload("host_rules.gd")
const LIBRARY_CHECK := "res://addons/synced_node/library_check.gd"
const LibraryCheck := preload(LIBRARY_CHECK)
## These files are no resources, so Godot would leave them out.
const HRTF := "res://addons/synced_node/voice/kemar.bin"
const NOISE_MODEL := "res://addons/synced_node/voice/rnnoise.bin"
const NO_RULES := "The game has no scene rules, so a host knows only those of the scenes that it has opened. To see the cause, choose Project > Tools > Export Scene Rules for Servers."
const REMEDY := "Install the addon from the archive that scripts/package builds in the source repository, which has the libraries for other platforms."

## The rules of each scene. They join the export only together with their scene.
var _rules: Dictionary[String, PackedStringArray] = {}


func _get_name() -> String:
	return "SyncedNode"


## Every game tries to load the check when it starts, even if the preset's filters leave it out.
func _export_begin(_features: PackedStringArray, _is_debug: bool, _path: String, _flags: int) -> void:
	add_file(LIBRARY_CHECK, FileAccess.get_file_as_bytes(LIBRARY_CHECK), false)
	add_file(HRTF, FileAccess.get_file_as_bytes(HRTF), false)
	add_file(NOISE_MODEL, FileAccess.get_file_as_bytes(NOISE_MODEL), false)
	var rules := HostRules.read()
	_rules.clear()
	if rules.is_empty():
		get_export_platform().add_message(EditorExportPlatform.EXPORT_MESSAGE_INFO, "SyncedNode", NO_RULES)
	else:
		_rules = HostRules.split(rules.get_string_from_utf8())


func _export_file(path: String, _type: String, features: PackedStringArray) -> void:
	if path in [LIBRARY_CHECK, HRTF, NOISE_MODEL]:
		skip()
	elif path in _rules:
		add_file(HostRules.EXPORTED_FOLDER.path_join(_rules[path][0]), _rules[path][1].to_utf8_buffer(), false)
	elif path == LibraryCheck.EXTENSION:
		_check_library(features)
		if "android" in features:
			for warning in AndroidPermissions.warnings(get_export_preset()):
				get_export_platform().add_message(EditorExportPlatform.EXPORT_MESSAGE_WARNING, "SyncedNode", warning)


func _check_library(features: PackedStringArray) -> void:
	var has_feature := func(tag: String) -> bool: return tag in features
	var fault := LibraryCheck.why_no_library("the preset \"%s\"" % get_export_preset().get_preset_name(), has_feature, REMEDY)
	if not fault.is_empty():
		get_export_platform().add_message(EditorExportPlatform.EXPORT_MESSAGE_ERROR, "SyncedNode", "The exported game cannot run: %s" % fault)
