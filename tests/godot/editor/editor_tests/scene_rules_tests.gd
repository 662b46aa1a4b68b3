@tool
extends "suite.gd"

const ExportSceneRules := preload("res://addons/synced_node/editor/export_scene_rules.gd")
const FILE := "user://scene_rules.json"


func test_the_rules_of_the_projects_scenes_are_exported() -> void:
	check_equal(ExportSceneRules.run([ProjectSettings.globalize_path(FILE)]), 0, "the exit code")
	var rules: Dictionary = JSON.parse_string(FileAccess.get_file_as_string(FILE))
	check_equal(rules["opened"], [{"path": "World", "scene": SCENE}], "where the scene is opened")
	var lamp: Dictionary = rules["scenes"][SCENE]["nodes"][0]
	check_equal([lamp["path"], lamp["root"]], ["Lamp/SyncedNode", "Lamp"], "the first node")
	check_equal(lamp["properties"], [{"path": "visible", "lane": "Confirmed", "value": "0101", "is_typed": true}], "its properties")
