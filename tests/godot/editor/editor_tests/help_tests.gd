@tool
extends "suite.gd"

## The editor generates its help in the background.
const SHOWN_WITHIN_MSEC := 40000


func test_the_help_shows_enums_by_name_with_their_descriptions() -> void:
	await check_help("SyncedNode", ["Access write_access", "Transfer ownership_transfer", "Source tracker_source",
			"Precision tracker_precision", "enum Access:", "ACCESS_SERVER = 2", "The host, who acts for the server"])
	await check_help("SyncedSpawner", ["Access spawn_access"])
	await check_help("SyncedSession", ["State get_state", "enum State:", "Connecting to a session."])
	await check_help("SyncedRoomTransaction", ["require_at_least", "Requires that"])


func test_every_integer_choice_has_an_enum_type() -> void:
	for type in ClassDB.get_class_list():
		if type.begins_with("Synced"):
			for property in ClassDB.class_get_property_list(type, true):
				if property["type"] == TYPE_INT and property["hint"] == PROPERTY_HINT_ENUM:
					var getter := ClassDB.class_get_property_getter(type, property["name"])
					var methods := ClassDB.class_get_method_list(type, true)
					var result: Dictionary = methods.filter(func(method: Dictionary) -> bool: return method["name"] == getter)[0]["return"]
					check_equal(result["class_name"] != &"", true, "%s.%s has an enum type" % [type, property["name"]])


## Opens the page of a class as F1 does. White space is ignored, since the page consists of tables.
func check_help(type: String, texts: PackedStringArray) -> void:
	EditorInterface.get_script_editor().goto_help("class_name:" + type)
	var deadline := Time.get_ticks_msec() + SHOWN_WITHIN_MSEC
	while "Description" not in _page(type) and Time.get_ticks_msec() < deadline:
		await settle()
	var page := _without_spaces(_page(type))
	for text in texts:
		check_equal(_without_spaces(text) in page, true, "the help of %s has \"%s\"" % [type, text])


func _page(type: String) -> String:
	for help in EditorInterface.get_script_editor().find_children(type, "EditorHelp", true, false):
		return (help.find_children("*", "RichTextLabel", false, false)[0] as RichTextLabel).get_parsed_text()
	return ""


func _without_spaces(text: String) -> String:
	return RegEx.create_from_string("[\\s\\x{a0}\\x{200b}]").sub(text, "", true)
