@tool
extends RefCounted
## Reads and edits the properties of a [SyncedNode] on both lanes, with undo support.

const CONFIRMED := "confirmed_properties"
const LIVE := "live_properties"
const LANES: PackedStringArray = [CONFIRMED, LIVE]

var _node: SyncedNode
var _undo_redo: EditorUndoRedoManager


func _init(node: SyncedNode, undo_redo: EditorUndoRedoManager) -> void:
	_node = node
	_undo_redo = undo_redo


## Properties that change continuously default to the live lane, and all others to the confirmed
## lane.
static func default_lane(path: String) -> String:
	var property := path.substr(path.find(":") + 1)
	return LIVE if property in ["transform", "position", "rotation", "quaternion", "basis"] else CONFIRMED


## Returns the paths on one lane, in their stored order.
func paths(lane: String) -> PackedStringArray:
	return (_node.get(lane) as PackedStringArray).duplicate()


## Returns [code][path, lane][/code] for every property. Sorted by path, so that a row does not move
## when its lane changes.
func entries() -> Array[Array]:
	var found: Array[Array] = []
	for lane in LANES:
		for path in paths(lane):
			found.append([path, lane])
	found.sort()
	return found


func has(path: String) -> bool:
	return path in paths(CONFIRMED) or path in paths(LIVE)


func add(path: String, lane: String) -> void:
	_commit("Add Synced Property", {lane: _with(lane, path)})


func remove(path: String, lane: String) -> void:
	_commit("Remove Synced Property", {lane: _without(lane, path)})


func move(path: String, from: String, to: String) -> void:
	if from != to:
		_commit("Change Lane of Synced Property", {from: _without(from, path), to: _with(to, path)})


func _with(lane: String, path: String) -> PackedStringArray:
	var changed := paths(lane)
	changed.append(path)
	return changed


func _without(lane: String, path: String) -> PackedStringArray:
	var changed := paths(lane)
	changed.remove_at(changed.rfind(path))
	return changed


func _commit(action: String, changes: Dictionary[String, PackedStringArray]) -> void:
	_undo_redo.create_action(action, UndoRedo.MERGE_DISABLE, _node)
	for lane in changes:
		_undo_redo.add_do_property(_node, lane, changes[lane])
		_undo_redo.add_undo_property(_node, lane, paths(lane))
	_undo_redo.commit_action()
