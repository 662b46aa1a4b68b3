@tool
extends "suite.gd"

var node: SyncedNode


func before_each() -> void:
	await super()
	node = scene_node(^"Lamp/SyncedNode")
	await check_warns(node, "")


func test_warns_about_an_invalid_root_path() -> void:
	node.root_path = ^"../Nowhere"
	await check_warns(node, "Root path \"../Nowhere\" does not point to a node")


func test_warns_about_a_missing_property() -> void:
	node.confirmed_properties = ["colour"]
	await check_warns(node, "has no property \"colour\"")


func test_warns_about_a_property_of_a_missing_node() -> void:
	node.live_properties = ["Gone:position"]
	await check_warns(node, "no node \"Gone\"")


func test_warns_about_a_duplicate_property() -> void:
	node.live_properties = ["visible"]
	await check_warns(node, "listed twice")


func test_warns_if_both_transform_and_position_are_listed() -> void:
	node.live_properties = ["Sign:transform", "Sign:position"]
	await check_warns(node, "\"Sign:transform\" already includes \"Sign:position\"")


func test_warns_about_properties_that_the_engine_writes() -> void:
	node.confirmed_properties = ["Tree:parameters/Shot/request"]
	await check_warns(node, "An AnimationTree resets")
	node = scene_node(^"Ball/BallSyncedNode")
	node.confirmed_properties = ["sleeping"]
	await check_warns(node, "Remove \"sleeping\"")


func test_a_node_without_properties_is_allowed_if_it_has_synced_descendants() -> void:
	node.confirmed_properties = []
	await check_warns(node, "Nothing is synced yet")
	node.root_path = ^"../.."
	await check_warns(node, "")


func test_warns_about_an_unsupported_property_type() -> void:
	node.live_properties = ["Sign:region_rect"]
	await check_warns(node, "cannot be synced")


func test_warns_about_an_empty_required_role() -> void:
	node.write_access = SyncedNode.ACCESS_ROLE
	await check_warns(node, "Required Role is empty")
	node.required_role = "referee"
	await check_warns(node, "")


func test_warns_about_an_unknown_tracker() -> void:
	node.tracker = "left_foot"
	await check_warns(node, "unknown tracker \"left_foot\": choose left_hand, right_hand or head")


func test_warns_about_a_tracker_without_a_node3d_root() -> void:
	node.tracker = "head"
	await check_warns(node, "")
	node.confirmed_properties = []
	node.root_path = ^"."
	await check_warns(node, "a tracker moves a Node3D, but the root \"SyncedNode\" is a SyncedNode")


func test_warns_about_an_unset_or_missing_trace_file() -> void:
	node.tracker = "head"
	node.tracker_source = SyncedNode.SOURCE_TRACE
	await check_warns(node, "no trace file is set: choose a file or another source")
	node.trace_file = "res://none.trace"
	await check_warns(node, "The trace file \"res://none.trace\" does not exist")


func test_warns_about_a_trace_without_a_tracker() -> void:
	node.tracker_source = SyncedNode.SOURCE_TRACE
	await check_warns(node, "Choose the controller that the trace belongs to")


func test_warns_about_a_property_that_the_tracker_already_drives() -> void:
	node.tracker = "head"
	node.live_properties = ["transform"]
	await check_warns(node, "Remove \"transform\" from the list")
