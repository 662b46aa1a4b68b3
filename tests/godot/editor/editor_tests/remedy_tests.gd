@tool
extends "suite.gd"

const Finding := preload("res://addons/synced_node/editor/debugger/unshared/finding.gd")
const Remedy := preload("res://addons/synced_node/editor/debugger/unshared/remedy.gd")
const Values := preload("res://addons/synced_node/debugger/survey/values.gd")


class Hoard extends Node:
	var cycle := [self, NAN]
	var numbers := range(100_000)
	var text := "a".repeat(100_000)
	var computed: int:
		get:
			return 1


func test_a_remedy_skips_the_scenes_of_addons_and_can_be_undone() -> void:
	var remedy := _remedy({places = [["res://addons/synced_node/tutorial/table.tscn", "."], [SCENE, "Bystander"]]})
	remedy.apply()
	check_equal("already" in remedy.apply(), true, "the second time")
	await settle()
	await undo()
	check_equal(scene_node(^"Bystander").get_child_count(), 0, "after undo")
	await redo()
	var synced: SyncedNode = scene_node(^"Bystander/SyncedNode")
	check_equal([synced.owner, synced.confirmed_properties], [scene_node(^"."), PackedStringArray(["visible"])], "after redo")


func test_a_remedy_edits_the_scene_that_overrides_the_synced_properties() -> void:
	var anchor := {places = [["res://inner.tscn", "SyncedNode"], [SCENE, "Lamp/SyncedNode"]], target = "Bulb"}
	_remedy({places = [["res://inner.tscn", "Bulb"], [SCENE, "Lamp/Bulb"]], anchor = anchor}).apply()
	check_equal(scene_node(^"Lamp/SyncedNode").confirmed_properties, PackedStringArray(["visible", "Bulb:visible"]), "properties")


func test_a_survey_reads_little_of_large_values_and_runs_no_getter() -> void:
	var hoard := Hoard.new()
	hoard.cycle.append(hoard.cycle)
	var values := Values.new().read(hoard, [])
	check_equal(values.keys(), ["cycle", "numbers", "text"], "variables")
	check_equal(var_to_bytes(values).size() < 2000, true, "a small message")
	check_equal(values, bytes_to_var(var_to_bytes(values)), "after sending")
	check_equal(str(values.cycle).count("[") < 10, true, "a shallow copy")
	hoard.cycle.clear()
	hoard.free()


func test_a_survey_skips_named_getters_and_compares_dictionaries_in_any_order() -> void:
	var script := GDScript.new()
	script.source_code = "@tool\nextends Node\nvar bag := {} # get = no\nvar a: get = one\nvar b: Variant = '#':\n\tget = one\nfunc one() -> Variant: return 1"
	script.reload()
	var node: Node = script.new()
	for size: int in [40, 400]:
		for key in size:
			node.bag[-key] = [key, 0]
		var before := Values.new().read(node, [])
		check_equal(before.keys(), ["bag"], "variables")
		node.bag.sort()
		check_equal(Values.new().read(node, []), before, "in another order")
		node.bag[-20][1] = 1
		check_equal(Values.new().read(node, []) == before, false, "equal after a change")
	node.free()


func _remedy(row: Dictionary) -> Remedy:
	row.merge({key = "World/Thing", type = "Node3D", covered = [], is_authored = true})
	return Remedy.new(Finding.new(row, "visible", {"Ann": true, "Ben": false}))
