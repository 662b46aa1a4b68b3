@tool
extends "suite.gd"
## This script counts as a use of the local network, because it mentions start_discovery().

const AndroidPermissions := preload("res://addons/synced_node/editor/android_permissions.gd")


func test_an_android_preset_is_warned_of_the_permissions_that_the_project_needs() -> void:
	var preset := EditorExportPlatformAndroid.new().create_preset()
	check_equal(_missing(preset), ["Internet", "Wake Lock", "Change Wifi Multicast State"], "without voice")
	ProjectSettings.set_setting("audio/driver/enable_input", true)
	check_equal(_missing(preset), ["Internet", "Wake Lock", "Record Audio", "Change Wifi Multicast State"], "with voice")
	ProjectSettings.set_setting("audio/driver/enable_input", false)
	preset.set("permissions/internet", true)
	preset.set("permissions/wake_lock", true)
	preset.set("permissions/custom_permissions", PackedStringArray(["android.permission.CHANGE_WIFI_MULTICAST_STATE"]))
	check_equal(_missing(preset), [], "with the permissions")


func _missing(preset: EditorExportPreset) -> Array:
	return Array(AndroidPermissions.warnings(preset)).map(func(text: String) -> String: return text.get_slice("> ", 1).get_slice(" in ", 0))
