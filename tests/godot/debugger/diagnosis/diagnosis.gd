@tool
extends EditorPlugin
## Runs two instances of the game, and finds its faults by reading the controls of the debugger's
## tab.

const TIMEOUT_SEC := 150.0
const BEN := "[b]Ben[/b] (2)"
## Ends the games even if the editor is killed.
const FRAMES_MAX := "6000"

var _games: Array[int] = []
var _waiting_for := "the editor"
## The page that is being read. It is refreshed only while it is visible, and the editor may hide it.
var _page: Control


func _enter_tree() -> void:
	if "--diagnose" in OS.get_cmdline_user_args():
		# Replaces the answers of an earlier run with invalid ones, which must count as none.
		var answers := ConfigFile.new()
		answers.set_value("answers", "res://game.tscn:.:_is_ben", 7)
		answers.set_value("answers", "res://door.tscn:.:is_locked", "shared")
		answers.save("res://.godot/editor/synced_node_answers.cfg")
		EditorInterface.get_editor_settings().set_setting("network/debug/remote_port", OS.get_environment("DEBUG_ADDRESS").get_slice(":", 2).to_int())
		get_tree().create_timer(TIMEOUT_SEC).timeout.connect(_give_up)
		_diagnose.call_deferred()


func _diagnose() -> void:
	await _until("the scan", func() -> bool: return not EditorInterface.get_resource_filesystem().is_scanning())
	var ann := await _run_game(0, "--ann")
	await _row(ann, "Players", ["Ann (1)", "This game"])
	var ben := await _run_game(1, "--ben")
	for overlay: CheckBox in _find(ann, "CheckBox"):
		overlay.button_pressed = true

	var flood := await _row(ben, "Nodes", ["Game/Radio", "Ann (1)", "KiB/s"])
	await _until("the flood at the top", func() -> bool: return flood.get_tree().get_root().get_first_child().get_text(0) == "Game/Radio")
	await _row(ben, "Nodes", ["Game/Statue", "Nobody"])
	await _row(ann, "Nodes", ["Game/Radio", "Ann (1)", "KiB/s"])
	await _row(ann, "Nodes", ["Game/Kite", BEN, "B/s"])

	await _row(ann, "Timeline", ["Call", BEN, "Game/Kite", 'ring("[i]hello[/i]")'])
	await _row(ben, "Timeline", ["Write", "Ann (1)", "Game/Ball", "score = "])
	await _row(ann, "Timeline", ["Rejection", "Game/Ball", "too_large", '"noise"'])
	var filter: LineEdit = _find(ben.get_node(^"Timeline"), "LineEdit")[0]
	filter.text = "scoreboard NOT_OWNER"
	filter.text_changed.emit(filter.text)
	var refused := await _row(ben, "Timeline", ["Rejection", BEN, '"score"', "call_synced()"])
	await _until("only rejections", func() -> bool: return refused.get_tree().get_root().get_children().all(
			func(row: TreeItem) -> bool: return row.get_text(1).begins_with("Rejection")))

	var lossy := await _row(ann, "Players", [BEN])
	await _until("Ben's loss in Ann's tab", func() -> bool: return lossy.get_text(3).to_float() > 2.0 and lossy.get_text(2).to_float() >= 80.0)
	var ages: Tree = _find(ann.get_node(^"Players"), "Tree")[1]
	await _until("Ben's age and its parts", func() -> bool: return ages.get_root().get_children().any(_is_age_of_ben))
	var shares: Control = ann.get_node(^"Frame")
	await _until("the addon's share of the frame", func() -> bool: return shares._samples.any(
			func(sample: Dictionary) -> bool: return sample.frame_total > sample.frame_send and sample.frame_send > 0.0))
	var preset: OptionButton = _find(ben.get_node(^"Conditions"), "OptionButton")[0]
	await _until("the game's conditions", func() -> bool: return preset.text == "Custom")
	preset.item_selected.emit(3)
	await _until("the preset's round trip", func() -> bool: return preset.text == "Another Continent" and lossy.get_text(2).to_float() >= 170.0)
	await _share(ben)
	_finish("the faults were found", 0)


## Finds exactly what Ben has changed alone, and syncs it. No scene is saved.
func _share(tab: Control) -> void:
	await _until("the tab beside Errors", func() -> bool: return tab.get_index() == 2)
	var table := (await _row(tab, "Not Shared", ["Game/Door", "is_locked", "Ann (1): true", BEN + ": false"])).get_tree()
	var expected := [
		"Game _is_ben", "Game/Coin (the node)", "Game/Door is_locked", "Game/Door rotation",
		"Game/Guard (scene change)", "Game/Guard target", "Game/Guard watched", "Game/Radio/Lamp light_energy",
		"Game/Statue (albedo color)", "Game/Sword (the node)", "Game/Tray enabled", "Game/Wagon position:y",
		"Game/Wisp (the node)",
	]
	var listed := func() -> Array: return table.get_root().get_children().map(
			func(row: TreeItem) -> String: return "%s %s" % [row.get_text(0), row.get_text(1)])
	await _until("only %s" % [expected], func() -> bool: return listed.call() == expected)
	var apply: Button = _page.get_child(0).get_child(-1)
	for edit: Array in [
		[1, "Game", "Coin/SyncedNode", "players_can_despawn", true],
		[7, "Game", "Radio/SyncedNode", "confirmed_properties", PackedStringArray(["Lamp:light_energy"])],
		[11, "Game", "Wagon/SyncedNode", "confirmed_properties", PackedStringArray([".:position:y"])],
		[2, "Door", "SyncedNode", "confirmed_properties", PackedStringArray(["is_locked"])],
		[3, "Door", "SyncedNode", "live_properties", PackedStringArray(["transform"])],
	]:
		(await _row(tab, "Not Shared", [expected[edit[0]]])).select(0)
		await _until("the question", func() -> bool: return apply.disabled and "personal" in _advice())
		_press("Shared")
		await _until("the remedy", func() -> bool: return not apply.disabled)
		apply.pressed.emit()
		await get_tree().process_frame
		var scene := EditorInterface.get_edited_scene_root()
		await _until(str(edit), func() -> bool: return scene.name == edit[1] and scene.get_node(edit[2]).get(edit[3]) == edit[4])
	(await _row(tab, "Not Shared", ["Game/Sword", "Ann (1): lacks it"])).select(0)
	_press("Shared")
	await _until("the advice to spawn", func() -> bool: return apply.disabled and "SyncedSpawner" in _advice())
	await _until("the line that makes it", func() -> bool: return "_play_alone() in game.gd" in _advice())
	(await _row(tab, "Not Shared", ["Game _is_ben"])).select(0)
	for is_listed: bool in [false, true]:
		_press("Personal")
		await _until("an answer that is given and taken back", func() -> bool: return ("Game _is_ben" in listed.call()) == is_listed)
	await _port(tab)
	_find(_page, "CheckBox")[0].button_pressed = true
	for local: String in ["Game/Hud text", "Game/Purse text", "Game/Shadow position"]:
		await _row(tab, "Not Shared", [local])


## Finds the faults of a single-player game.
func _port(tab: Control) -> void:
	await _row(tab, "Not Shared", ["Game/Guard target", "Assumes one player", "its own Camera"])
	FileAccess.open("user://bell", FileAccess.WRITE)
	await _row(tab, "Not Shared", ["Game/Tally score", "Changed in two games"])
	(await _row(tab, "Not Shared", ["Game/Guard ammunition", "Changed in two games", "Ann (1): 9"])).select(0)
	await _until("the handler", func() -> bool: return "_on_bell() in guard.gd:12" in _advice())
	_press("Add Late Joiner")
	await _row(tab, "Not Shared", ["Game/Guard visible", "Wrong after a late join", "(3): true"])
	# The bell has freed this node several comparisons ago.
	await _row(tab, "Not Shared", ["Game/Wisp", "Made at run time"])


func _press(title: String) -> void:
	_find(_page, "Button").filter(func(button: Button) -> bool: return button.text == title)[0].pressed.emit()


func _advice() -> String:
	return _page.get_child(-1).text


## Ben's uplink takes 40 ms, and the rounded parts add up to the age.
func _is_age_of_ben(row: TreeItem) -> bool:
	var sum := 0.0
	for column in range(2, row.get_tree().columns):
		sum += row.get_text(column).to_float()
	return BEN in row.get_text(0) and row.get_text(3).to_float() > 25.0 and absf(sum - row.get_text(1).to_float()) < 4.0


## Returns the game's tab.
func _run_game(session: int, role: String) -> Control:
	var address := OS.get_environment("DEBUG_ADDRESS")
	_games.append(OS.create_instance(
			["--headless", "--quit-after", FRAMES_MAX, "--path", ProjectSettings.globalize_path("res://"), "--remote-debug", address, "--", role]))
	var tabs := func() -> Array: return EditorInterface.get_base_control().find_children("SyncedNode", "VBoxContainer", true, false)
	await _until("the tab", func() -> bool: return tabs.call().size() > session)
	return tabs.call()[session]


## Opens a page, and waits for a row that has all of the texts.
func _row(tab: Control, page: String, texts: Array[String]) -> TreeItem:
	var table: Tree = _find(tab.get_node(page), "Tree")[0]
	var has_texts := func(row: TreeItem) -> bool:
		var cells := " ".join(range(table.columns).map(row.get_text))
		return texts.all(func(text: String) -> bool: return text in cells)
	_page = tab.get_node(page)
	await _until("%s in %s" % [texts, page], func() -> bool: return table.get_root().get_children().any(has_texts))
	return table.get_root().get_children().filter(has_texts)[0]


func _open(page: Control) -> void:
	var node := page.get_parent()
	var pages: TabBar = _find(node, "TabBar")[0]
	pages.current_tab = page.get_index() - 1
	while node is Control:
		if node is EditorDock:
			node.make_visible()
		elif node.get_parent() is TabContainer:
			node.show()
		node = node.get_parent()


func _find(below: Node, type: String) -> Array[Node]:
	return below.find_children("*", type, true, false)


func _until(what: String, condition: Callable) -> void:
	_waiting_for = what
	while true:
		if _page != null and not _page.is_visible_in_tree():
			_open(_page)
		if condition.call():
			return
		await get_tree().create_timer(0.1).timeout


func _give_up() -> void:
	for table: Tree in _find(_page, "Tree") if _page != null else []:
		for row in table.get_root().get_children():
			print(range(table.columns).map(row.get_text))
	_finish("FAIL timed out waiting for " + _waiting_for, 1)


func _finish(text: String, code: int) -> void:
	for game in _games:
		OS.kill(game)
	print(text)
	get_tree().quit(code)
