@tool
extends "suite.gd"


func test_warns_about_a_voice_that_cannot_work() -> void:
	var voice := SyncedVoice.new()
	voice.name = "Voice"
	scene_node(^"Ball").add_child(voice)
	voice.owner = EditorInterface.get_edited_scene_root()
	await check_warns(voice, "Audio input is disabled")
	ProjectSettings.set_setting("audio/driver/enable_input", true)
	await check_warns(voice, "")
	voice.push_to_talk_action = &"shout"
	await check_warns(voice, "The action \"shout\" does not exist")
	voice.bus = &"Radio"
	await check_warns(voice, "The audio bus \"Radio\" does not exist")
	voice.reparent(scene_node(^"Bystander"))
	await check_warns(voice, "this voice has no player")
	ProjectSettings.set_setting("audio/driver/enable_input", false)
