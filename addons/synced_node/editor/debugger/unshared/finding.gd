@tool
extends RefCounted
## A place at which the games do not act as one, such as an unsynced property that differs.

enum Kind { UNSHARED, LATE, TWICE, ONE_PLAYER, ADDED, REMOVED }
## What the author has said about a finding.
enum Answer { NONE, SHARED, PERSONAL, SHOW }

const Survey := preload("../../../debugger/survey/survey.gd")
## Numbers that are closer than this count as equal.
const TOLERANCE := 0.001
const TITLES := {
	Kind.UNSHARED: "Not shared", Kind.LATE: "Wrong after a late join", Kind.TWICE: "Changed in two games",
	Kind.ONE_PLAYER: "Assumes one player", Kind.ADDED: "Made at run time", Kind.REMOVED: "Removed locally",
}

static var _file: ConfigFile

## The node's row from the survey of a game that has it.
var node: Dictionary
## Empty if the node itself is missing.
var property: String
## The value in each player's game, or whether that game has the node.
var values: Dictionary
var kind: Kind
## Whether the previous comparison found it too. Otherwise a change may just be on its way.
var is_lasting := false

## Whether only setters assign the variable, so that it follows from others.
var is_derived := false

var _changes_everywhere := false


func _init(row := {}, property_name := "", by_player := {}, of_kind := Kind.UNSHARED) -> void:
	node = row
	property = property_name
	values = by_player
	kind = of_kind


static func are_equal(one: Variant, other: Variant) -> bool:
	if typeof(one) != typeof(other):
		return str(one) == str(other)
	match typeof(one):
		TYPE_FLOAT:
			return is_same(one, other) or absf(one - other) < TOLERANCE
		TYPE_VECTOR2, TYPE_VECTOR3, TYPE_VECTOR4, TYPE_QUATERNION:
			return is_same(one, other) or (one - other).length() < TOLERANCE
		TYPE_COLOR, TYPE_BASIS, TYPE_TRANSFORM2D, TYPE_TRANSFORM3D:
			return is_same(one, other) or one.is_equal_approx(other)
	return one == other


static func is_any_part_covered(property_name: String, row: Dictionary) -> bool:
	return Array(row.covered).any(func(path: String) -> bool: return path.get_slice(":", 0) == property_name)


func get_key() -> String:
	return "%s:%s" % [node.key, property]


## Like [method get_key], but the same for each instance of a scene, and in later runs.
func get_lasting_key() -> String:
	var place: String = ":".join(node.places[0]) if node.places else node.key
	return "%s:%s" % [node.script if kind == Kind.ONE_PLAYER else place, property]


## Returns the node's path. A generated name says nothing, so the scene's file follows it.
func describe_node() -> String:
	var has_scene: bool = node.path.get_file().begins_with("@") and node.places and node.places[0][1] == "."
	return "%s (%s)" % [node.path, node.places[0][0].get_file()] if has_scene else node.path


## Returns the answer that was given in this or an earlier run.
func get_answer() -> Answer:
	var stored: Variant = _answers().get_value("answers", get_lasting_key(), Answer.NONE)
	return stored if stored is int and stored in Answer.values() else Answer.NONE


func set_answer(answer: Answer) -> void:
	_answers().set_value("answers", get_lasting_key(), answer)
	_answers().save(_answers_path())


## Whether the finding needs no change, by the author's answer or else by a guess.
func is_local() -> bool:
	var answer := get_answer()
	return _is_probably_local() if answer == Answer.NONE else answer != Answer.SHARED


## Continues the finding of the previous comparison, which had these values.
func follow(earlier: Dictionary) -> void:
	is_lasting = true
	_changes_everywhere = values.keys().all(func(player: String) -> bool:
		return player in earlier and not are_equal(values[player], earlier[player]))


func describe_values() -> String:
	var parts := PackedStringArray()
	for player: String in values:
		var value: Variant = values[player]
		if property.is_empty():
			value = "lacks it" if not value else "has it" if false in values.values() else "has its own"
		elif kind == Kind.ONE_PLAYER:
			value = "its own " + value if property.is_valid_unicode_identifier() else value
		elif (value is String or value is StringName) and not is_any_part_covered(property, node):
			value = '"%s"' % value.c_escape()
		elif value is float:
			value = String.num(value, 3)
		elif value is Vector2 or value is Vector3:
			value = value.snappedf(TOLERANCE)
		parts.append("%s: %s" % [player, value])
	return "   ".join(parts)


## What keeps changing in every game is usually a clock, an animation, or derived from a live value.
## The position of a body matters all the same.
func _is_probably_local() -> bool:
	var is_body := ClassDB.is_parent_class(node.type, &"PhysicsBody3D") or ClassDB.is_parent_class(node.type, &"PhysicsBody2D")
	var is_restless := _changes_everywhere and not (is_body and property.get_slice(":", 0) == "position")
	return node.scope != Survey.Scope.SHARED or is_restless or is_derived


static func _answers() -> ConfigFile:
	if _file == null:
		_file = ConfigFile.new()
		var path := _answers_path()
		# The next answer would overwrite the lines that could not be read.
		if _file.load(path) == ERR_PARSE_ERROR and DirAccess.copy_absolute(path, path + ".damaged") == OK:
			push_warning("SyncedNode: %s is damaged, so the debugger may ask again. The old answers are in %s.damaged." % [path, path.get_file()])
	return _file


## The editor's own project metadata is saved only when it exits.
static func _answers_path() -> String:
	return EditorInterface.get_editor_paths().get_project_settings_dir().path_join("synced_node_answers.cfg")
