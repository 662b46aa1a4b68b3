@tool
extends RefCounted
## The edit of a scene that would share a finding, or the advice if no edit would.

const Finding := preload("finding.gd")
const PropertyCheck := preload("../../property_check.gd")
const SyncedProperties := preload("../../synced_properties.gd")
const SPAWN := "A script adds this node. To share it, spawn its scene with a SyncedSpawner, in one game."
const ONE_GAME := "Let only one game change it, behind is_authority(). "

var _advice := ""
## [code][scene file, path][/code] of the SyncedNode to edit, or of the parent of a new one.
var _place := []
var _adds_node := false
## The path of the property to sync. Empty for a node that a game has freed.
var _path := ""
var _anchor := {}


func _init(finding: Finding) -> void:
	var node := finding.node
	if finding.property:
		_anchor = node.get("anchor", {})
		_path = _property_path(finding)
	var is_unnamed: bool = "@" in node.key
	if finding.property == Finding.Survey.OwnPlayer.SCENE_CHANGE:
		_advice = "Only one player changes the scene here. Let the host call SyncedSession.change_level()."
	elif finding.kind == Finding.Kind.ONE_PLAYER:
		_advice = "Each game means its own player here. Let the authority choose one, for example with SyncedAvatar.get_nearest_avatar()."
	elif finding.kind == Finding.Kind.TWICE and Finding.is_any_part_covered(finding.property, node):
		_advice = ONE_GAME + "If each player's act counts, add to it with a SyncedTransaction."
	elif finding.property == Finding.Survey.Values.ALBEDO:
		_advice = "Materials are not shared. Sync a Color variable whose setter sets the material's albedo_color."
	elif is_unnamed or (not node.is_authored and (_path.is_empty() or node.get("parent") and node.places.is_empty())):
		_advice = SPAWN
	elif _path.is_empty() and node.key.begins_with("#"):
		_advice = "A game has removed this node only for itself. Enable Players Can Despawn on its SyncedNode, and call despawn()."
	elif finding.values.values().any(func(value: Variant) -> bool: return value != null and typeof(value) not in PropertyCheck.SYNCABLE_TYPES):
		_advice = "A value of this type cannot be synced. Sync a variable whose setter sets it."
	elif finding.values.values().any(func(value: Variant) -> bool: return value is Dictionary and null in value):
		_advice = "The keys of this dictionary are objects. Rebuild it in each game from what is synced."
	else:
		_choose_scene(node)
		if finding.kind in [Finding.Kind.TWICE, Finding.Kind.LATE]:
			_advice = ONE_GAME + _advice


func get_advice() -> String:
	return _advice


func get_title() -> String:
	return "Sync Property" if can_apply() and not _adds_node else "Add SyncedNode"


func can_apply() -> bool:
	return not _place.is_empty()


## Opens the scene and edits it, as one action that can be undone. Returns what has happened.
func apply() -> String:
	EditorInterface.open_scene_from_path(_place[0])
	var scene := EditorInterface.get_edited_scene_root()
	var node := scene.get_node_or_null(_place[1]) if scene != null and scene.scene_file_path == _place[0] else null
	if node == null:
		return "%s has no node “%s”. Run the project again." % _place
	var synced := _synced_of(node)
	var undo_redo := EditorInterface.get_editor_undo_redo()
	if synced != null and (synced.players_can_despawn if _path.is_empty() else SyncedProperties.new(synced, undo_redo).has(_path)):
		return "%s already syncs this. Run the project again." % _place[0].get_file()
	undo_redo.create_action(get_title(), UndoRedo.MERGE_DISABLE, scene)
	_make_editable(synced if synced else node, scene, undo_redo)
	if synced == null:
		synced = _add_synced(node, scene, undo_redo)
	var setting := SyncedProperties.default_lane(_path) if _path else "players_can_despawn"
	var before: Variant = synced.get(setting)
	var after: Variant = before + PackedStringArray([_path]) if _path else true
	if synced.is_inside_tree():
		undo_redo.add_do_property(synced, setting, after)
		undo_redo.add_undo_property(synced, setting, before)
	else:
		synced.set(setting, after)
	undo_redo.commit_action()
	EditorInterface.get_selection().clear()
	EditorInterface.edit_node(synced)
	var rights := " Only the node's authority may change the value: see Ownership in the inspector." if _path else ""
	return "Changed %s. Run the project again.%s" % [_place[0].get_file(), rights]


func _property_path(finding: Finding) -> String:
	var parts: Array[String] = ["position", "rotation", "scale"]
	var is_spatial := ClassDB.is_parent_class(finding.node.type, &"Node3D") or ClassDB.is_parent_class(finding.node.type, &"Node2D")
	var is_whole := is_spatial and finding.property in parts and not parts.any(Finding.is_any_part_covered.bind(finding.node))
	var property := "transform" if is_whole else finding.property
	var target: String = _anchor.get("target", ".")
	return property if target == "." and ":" not in property else "%s:%s" % [target, property]


func _choose_scene(node: Dictionary) -> void:
	_adds_node = _anchor.is_empty() or _anchor.has("root_places")
	var places: Array = _anchor.get("root_places", _anchor.get("places", node.places))
	# The scene must have the property: an outer one may add the node, or attach its script.
	var files: Array = _from_last_override(node.places, ["script"]).map(func(place: Array) -> String: return place[0])
	for place: Array in _from_last_override(places, SyncedProperties.LANES):
		var file: String = place[0]
		if file in files and file.get_extension() in ["tscn", "scn"] and not file.begins_with("res://addons/"):
			_place = place
			break
	if _place.is_empty():
		_advice = "No scene has this node together with a SyncedNode. Sync “%s” in the script that creates them, or make the node a scene." % _path
	elif _path.is_empty():
		_advice = "With a SyncedNode in %s, freeing this node removes it for everyone." % _place[0].get_file()
	else:
		_advice = "Sync “%s” with %s SyncedNode in %s." % [_path, "a new" if _adds_node else "the", _place[0].get_file()]


## Drops the inner scenes whose values of these properties an outer one replaces.
func _from_last_override(places: Array, properties: PackedStringArray) -> Array:
	for place in range(places.size() - 1, 0, -1):
		var scene := load(places[place][0]) as PackedScene
		var state := scene.get_state() if scene != null else null
		for node in state.get_node_count() if state != null else 0:
			if str(state.get_node_path(node)).trim_prefix("./") != places[place][1]:
				continue
			for property in state.get_node_property_count(node):
				if state.get_node_property_name(node, property) in properties:
					return places.slice(place)
	return places


## An earlier remedy may have added one since the games started.
func _synced_of(node: Node) -> SyncedNode:
	for child in node.get_children():
		if child is SyncedNode and child.get_root() == node:
			return child
	return node as SyncedNode


## A scene saves changes within an instance only if that has editable children.
func _make_editable(node: Node, scene: Node, undo_redo: EditorUndoRedoManager) -> void:
	var instance := node.owner
	while instance != null and instance != scene:
		undo_redo.add_do_method(scene, &"set_editable_instance", instance, true)
		undo_redo.add_undo_method(scene, &"set_editable_instance", instance, scene.is_editable_instance(instance))
		instance = instance.owner


func _add_synced(root: Node, scene: Node, undo_redo: EditorUndoRedoManager) -> SyncedNode:
	var synced := SyncedNode.new()
	synced.name = "SyncedNode"
	synced.live_properties = _anchor.get("live", PackedStringArray())
	synced.players_can_despawn = _anchor.get("can_despawn", false)
	undo_redo.add_do_method(root, &"add_child", synced, true)
	undo_redo.add_do_method(synced, &"set_owner", scene)
	undo_redo.add_do_reference(synced)
	undo_redo.add_undo_method(root, &"remove_child", synced)
	return synced
