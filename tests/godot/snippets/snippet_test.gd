extends "res://addons/synced_node/testing/player_test.gd"
## Builds nodes with the manual's code blocks as their scripts. Player 1 is the host.

const DOCS := "res://addons/synced_node/docs/"
const GUEST := 2
const ANYONE := SyncedNode.ACCESS_ANYONE

var output := Output.new()
var is_guest := player == GUEST
var me: SyncedAvatar.Body:
	get: return at("SyncedAvatar").get_avatar()


class Output extends Logger:
	var text := ""

	func _log_message(message: String, _error: bool) -> void:
		text += message


func _init() -> void:
	OS.add_logger(output)


## Returns the first GDScript block of a page that contains the text, as a script for a node of the
## [param type]. Loose statements become the method [code]run()[/code]. [param context] has the
## declarations that the block assumes.
func snippet(page: String, text: String, type := "Node3D", context := "") -> String:
	var code := _block(page, "gdscript", text)
	if not code.begins_with("func ") and "\nfunc " not in code and not code.begins_with("extends "):
		code = "func run() -> void:\n" + code.indent("    ")
	code = code.replace("quick_start()", "quick_start({port = %d})" % port)
	return (code if code.begins_with("extends ") else "extends %s\n%s" % [type, code]) + context


## Like [method snippet], for the code after a diff.
func patched(page: String, text: String, context := "") -> String:
	var lines := Array(_block(page, "diff", text).split("\n")).filter(func(line: String) -> bool: return not line.begins_with("-"))
	return "extends Node3D\n%s\n%s" % ["\n".join(lines.map(func(line: String) -> String: return line.substr(1))), context]


## Returns a node of the script's type, with children by their names.
func build(code: String, children := {}) -> Node:
	var script := GDScript.new()
	script.source_code = code
	script.reload()
	return with(script.new(), children)


func with(node: Node, children: Dictionary) -> Node:
	for title: String in children:
		children[title].name = title
		node.add_child(children[title])
	return node


func synced(settings := {}) -> SyncedNode:
	var node := SyncedNode.new()
	for setting: String in settings:
		node.set(setting, settings[setting])
	return node


func spawner() -> SyncedSpawner:
	var node := SyncedSpawner.new()
	node.spawnable_scenes = ["res://enemy.tscn"]
	return node


## Returns a weightless ball that can be grabbed, and confirms its contacts.
func ball() -> RigidBody3D:
	var body: RigidBody3D = load("res://addons/synced_node/tutorial/ball.tscn").instantiate()
	body.gravity_scale = 0.0
	body.position = Vector3(0, 5, 0)
	return with(body, {SyncedNode = synced({live_properties = ["transform"], confirm_contacts = true}), SyncedGrab = SyncedGrab.new()})


## Adds a node to the scene, and waits until all players have it in the session.
func add(title: String, node: Node) -> Node:
	var parts := node.find_children("*", "SyncedNode", true, false)
	var waiting := parts.duplicate()
	for part: SyncedNode in parts:
		part.entered_view.connect(func() -> void: waiting.erase(part), CONNECT_ONE_SHOT)
	with(scene, {title: node})
	if SyncedSession.is_joined():
		await all_see(title + " is there", func() -> bool:
			return waiting.is_empty() and not parts.any(func(part: SyncedNode) -> bool: return part.is_pending()))
	return node


func at(path: String) -> Node:
	return scene.get_node(path)


func all_see(what: String, condition: Callable) -> void:
	await until(what, condition, 30.0)
	await meet()


func all_joined() -> void:
	await all_see("both are in the session", func() -> bool: return SyncedSession.is_joined() and SyncedSession.get_players().size() == 2)


func all_avatars() -> void:
	await all_see("both have avatars", func() -> bool: return at("SyncedAvatar").get_avatars().size() == 2)


func enemies() -> Array[Node]:
	return get_tree().get_nodes_in_group("enemies")


func grab(body: RigidBody3D) -> void:
	await until("the ball is free", body.get_node("SyncedGrab").can_grab, 30.0)
	body.global_position = me.right_hand.global_position
	body.get_node("SyncedGrab").grab(me.right_hand.get_node("SyncedNode"))
	await until("the grab is confirmed", body.get_node("SyncedNode").is_owner, 30.0)


## Leaves the session, the guest first, and opens a fresh stage.
func start_over() -> void:
	for who: int in [GUEST, 1]:
		if player == who and SyncedSession.get_state() != SyncedSession.STATE_OFFLINE:
			SyncedSession.leave()
			await SyncedSession.session_left
		await meet()
	await open("res://stage.tscn", false)


func _block(page: String, language: String, text: String) -> String:
	var pattern := RegEx.create_from_string(r"(?ms)^( *```)%s\n(.*?)^\1" % language)
	for found in pattern.search_all(FileAccess.get_file_as_string(DOCS + page + ".md")):
		if text in found.get_string(2):
			return found.get_string(2) if language == "diff" else found.get_string(2).dedent().replace("\t", "    ")
	check("%s has a block with %s" % [page, text], false)
	return ""
