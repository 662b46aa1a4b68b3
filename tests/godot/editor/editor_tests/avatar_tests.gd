@tool
extends "suite.gd"


func test_a_new_avatar_node_needs_only_audio_input_and_spawns_nothing_in_the_editor() -> void:
	var root := EditorInterface.get_edited_scene_root()
	var avatars := SyncedAvatar.new()
	avatars.name = "SyncedAvatar"
	root.add_child(avatars)
	avatars.owner = root
	await settle()
	await check_warns(avatars, "Audio input is disabled")
	avatars.voice_enabled = false
	await check_warns(avatars, "")
	avatars.models = [load("res://world.tscn")]
	await check_warns(avatars, "Missing bones: Hips, Head, LeftUpperArm")
	avatars.models = [null, load("res://addons/synced_node/avatar/default_model.scn")]
	await check_warns(avatars, "")
	check_equal(avatars.get_child_count(), 0, "the number of avatars")
	EditorInterface.edit_node(avatars)
	await settle()
	var editors := EditorInterface.get_inspector().find_children("*", "EditorProperty", true, false)
	var shown := editors.map(func(editor: EditorProperty) -> String: return editor.get_edited_property())
	check_equal(["follow" in shown, "spawn_path" in shown], [true, false], "the inspector's properties")
