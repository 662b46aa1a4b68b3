@tool
extends "suite.gd"
## Replaces Godot's multiplayer nodes with "Change Type…", as the migration guide describes.


func test_a_spawner_keeps_its_scenes() -> void:
	await _change_type(^"RobotSpawner", "SyncedSpawner")
	var spawner := scene_node(^"RobotSpawner") as SyncedSpawner
	check_equal(spawner.spawnable_scenes, PackedStringArray(["res://world.tscn"]), "scenes")
	check_equal(spawner.spawn_path, ^"../Lamp", "spawn path")


func test_a_synchronizer_keeps_its_properties() -> void:
	await _change_type(^"Robot/RobotSynchronizer", "SyncedNode")
	var synced := scene_node(^"Robot/RobotSynchronizer") as SyncedNode
	check_equal(synced.confirmed_properties, PackedStringArray(["Eye:light_energy", "visible"]), "confirmed")
	check_equal(synced.live_properties, PackedStringArray(["position"]), "live")


func _change_type(path: NodePath, type: String) -> void:
	EditorInterface.get_selection().clear()
	EditorInterface.edit_node(scene_node(path))
	await settle()
	var base := EditorInterface.get_base_control()
	var dock: Node = base.find_children("*", "SceneTreeDock", true, false)[0]
	var editor: Node = dock.find_children("*", "SceneTreeEditor", true, false)[0]
	editor.emit_signal("rmb_pressed", Vector2.ZERO)
	await settle()
	for menu: PopupMenu in dock.find_children("*", "PopupMenu", true, false):
		for index in menu.item_count:
			if menu.get_item_text(index).begins_with("Change Type"):
				menu.hide()
				menu.id_pressed.emit(menu.get_item_id(index))
	await settle()
	for dialog: ConfirmationDialog in dock.find_children("*", "CreateDialog", true, false):
		if dialog.visible:
			var search := dialog.gui_get_focus_owner() as LineEdit
			search.text = type
			search.text_changed.emit(type)
			await settle()
			dialog.get_ok_button().pressed.emit()
	await settle()
