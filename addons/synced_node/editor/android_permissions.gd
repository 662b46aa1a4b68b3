@tool
extends RefCounted
## Finds the Android permissions that the project's features need, and an export preset lacks.

const ADDON := "res://addons/synced_node/"
## A script or scene with one of these finds or announces games on the local network.
const LOCAL_NETWORK := "synced_node/lobby/|start_discovery|StartDiscovery|lan_name"


## Returns a warning for each missing permission.
static func warnings(preset: EditorExportPreset) -> PackedStringArray:
	var found := PackedStringArray()
	if _lacks(preset, "internet"):
		found.append(_warning(preset, "internet", "The game can neither host nor join"))
	if _lacks(preset, "wake_lock"):
		found.append(_warning(preset, "wake_lock", "Wi-Fi will save power, and delay hands and voice"))
	if _lacks(preset, "record_audio") and preset.get_project_setting(&"audio/driver/enable_input"):
		found.append(_warning(preset, "record_audio", "Nobody will hear the player"))
	var project := EditorInterface.get_resource_filesystem().get_filesystem()
	if _lacks(preset, "change_wifi_multicast_state") and _mentions(project, RegEx.create_from_string(LOCAL_NETWORK)):
		found.append(_warning(preset, "change_wifi_multicast_state", "Games on the local network may not find each other"))
	return found


static func _lacks(preset: EditorExportPreset, permission: String) -> bool:
	var custom: PackedStringArray = preset.get("permissions/custom_permissions")
	return not preset.get("permissions/" + permission) and "android.permission." + permission.to_upper() not in custom


static func _warning(preset: EditorExportPreset, permission: String, consequence: String) -> String:
	return "%s. Enable Permissions > %s in the export preset \"%s\"." % [consequence, permission.capitalize(), preset.get_preset_name()]


static func _mentions(folder: EditorFileSystemDirectory, pattern: RegEx) -> bool:
	if folder.get_path() == ADDON:
		return false
	for index in folder.get_file_count():
		var path := folder.get_file_path(index)
		match path.get_extension():
			"gd", "cs", "tscn" when pattern.search(FileAccess.get_file_as_string(path)):
				return true
			"scn" when pattern.search(" ".join(ResourceLoader.get_dependencies(path))):
				return true
	return range(folder.get_subdir_count()).any(func(index: int) -> bool: return _mentions(folder.get_subdir(index), pattern))
