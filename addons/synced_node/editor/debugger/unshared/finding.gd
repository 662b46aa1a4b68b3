@tool
extends RefCounted
## A node that only some games have, or an unsynced property that differs between games.

const Survey := preload("../../../debugger/survey/survey.gd")
## Numbers that are closer than this count as equal.
const TOLERANCE := 0.001

## The node's row from the survey of a game that has it.
var node: Dictionary
## Empty if the node itself is missing.
var property: String
## The value in each player's game, or whether that game has the node.
var values: Dictionary
## Whether the previous comparison found it too. Otherwise a change may just be on its way.
var is_lasting := false

var _changes_everywhere := false


func _init(row := {}, property_name := "", by_player := {}) -> void:
	node = row
	property = property_name
	values = by_player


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


## Like [method get_key], but the same for each spawned instance, and in later runs.
func get_lasting_key() -> String:
	return "%s:%s" % [":".join(node.places[-1]) if node.places else node.key, property]


## Continues the finding of the previous comparison, which had these values.
func follow(earlier: Dictionary) -> void:
	is_lasting = true
	_changes_everywhere = values.keys().all(func(player: String) -> bool:
		return player in earlier and not are_equal(values[player], earlier[player]))


## What keeps changing in every game is usually a clock, an animation, or derived from a live value.
## The position of a body matters all the same.
func is_probably_local() -> bool:
	var is_body := ClassDB.is_parent_class(node.type, &"PhysicsBody3D") or ClassDB.is_parent_class(node.type, &"PhysicsBody2D")
	var is_restless := _changes_everywhere and not (is_body and property.get_slice(":", 0) == "position")
	return node.scope != Survey.Scope.SHARED or property.begins_with("_") or is_restless


func describe_values() -> String:
	var parts := PackedStringArray()
	for player: String in values:
		var value: Variant = values[player]
		if property.is_empty():
			value = "has it" if value else "lacks it"
		elif value is String or value is StringName:
			value = '"%s"' % value.c_escape()
		elif value is float:
			value = String.num(value, 3)
		elif value is Vector2 or value is Vector3:
			value = value.snappedf(TOLERANCE)
		parts.append("%s: %s" % [player, value])
	return "   ".join(parts)
