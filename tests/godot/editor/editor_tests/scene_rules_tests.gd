@tool
extends "suite.gd"

const ExportSceneRules := preload("res://addons/synced_node/editor/export_scene_rules.gd")
const Plugin := preload("res://addons/synced_node/editor/plugin.gd")
const VARIABLE := "SYNCED_HOST_RULES"
const ADDED_SCENE := "res://added_by_test.tscn"
const FILE := "user://scene_rules.json"


func test_the_rules_of_the_projects_scenes_are_exported() -> void:
	check_equal(ExportSceneRules.run([ProjectSettings.globalize_path(FILE)]), 0, "the exit code")
	var rules: Dictionary = JSON.parse_string(FileAccess.get_file_as_string(FILE))
	check_equal(rules["opened"], [{"path": "World", "scene": SCENE}], "where the scene is opened")
	var lamp: Dictionary = rules["scenes"][SCENE]["nodes"][0]
	check_equal([lamp["path"], lamp["root"]], ["Lamp/SyncedNode", "Lamp"], "the first node")
	check_equal(lamp["properties"], [{"path": "visible", "lane": "Confirmed", "value": "0101", "is_typed": true}], "its properties")


func test_a_run_gets_rules_that_are_written_again_only_after_a_change() -> void:
	var first := await _rules_for_run()
	check_equal(_scenes_in(first), [SCENE], "the scenes of the first run")
	FileAccess.open(first, FileAccess.WRITE).store_string("kept")
	check_equal(FileAccess.get_file_as_string(await _rules_for_run()), "kept", "the rules without a change")

	_add_scene('[node name="Added" type="Node"]\n[node name="SyncedNode" type="SyncedNode" parent="."]')
	_plugin()._build()
	check_equal(FileAccess.file_exists(OS.get_environment(VARIABLE)), false, "a file as the run begins")
	check_equal(_scenes_in(await _rules_for_run()), [ADDED_SCENE, SCENE], "the scenes after a change")
	check_equal(FileAccess.file_exists(first), false, "the outdated file")

	_add_scene("[broken")
	check_equal(FileAccess.file_exists(await _rules_for_run()), false, "a file despite a broken scene")
	DirAccess.remove_absolute(ADDED_SCENE)


## Returns the path that a game would get, after the plugin has written what it wants to.
func _rules_for_run() -> String:
	var plugin := _plugin()
	check_equal(plugin._build(), true, "whether the game may run")
	while plugin._is_writing_rules():
		await settle()
	return OS.get_environment(VARIABLE)


func _plugin() -> Plugin:
	var plugins := EditorInterface.get_base_control().get_tree().root.find_children("*", "EditorPlugin", true, false)
	return plugins.filter(func(plugin: Node) -> bool: return plugin is Plugin)[0]


func _add_scene(nodes: String) -> void:
	FileAccess.open(ADDED_SCENE, FileAccess.WRITE).store_string("[gd_scene format=3]\n%s\n" % nodes)


func _scenes_in(file: String) -> Array:
	return JSON.parse_string(FileAccess.get_file_as_string(file))["scenes"].keys()
