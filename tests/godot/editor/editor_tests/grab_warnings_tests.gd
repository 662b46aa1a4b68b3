@tool
extends "suite.gd"

var grab: SyncedGrab


func before_each() -> void:
	await super()
	grab = scene_node(^"Ball/SyncedGrab")
	await check_warns(grab, "")


func test_warns_about_a_grab_without_a_node3d_root() -> void:
	grab.root_path = ^"../Nowhere"
	await check_warns(grab, "Root path \"../Nowhere\" does not point to a node")
	grab.root_path = ^"."
	await check_warns(grab, "SyncedGrab is not a Node3D")


func test_warns_about_a_grab_without_a_synced_node() -> void:
	grab.root_path = ^"../../Bystander"
	await check_warns(grab, "Bystander has no SyncedNode child")


func test_warns_about_a_grab_without_a_live_transform() -> void:
	(scene_node(^"Ball/BallSyncedNode") as SyncedNode).live_properties = []
	await check_warns(grab, "does not have transform in live_properties")


func test_warns_about_a_grab_that_would_always_be_refused() -> void:
	(scene_node(^"Ball/BallSyncedNode") as SyncedNode).ownership_transfer = SyncedNode.TRANSFER_BY_OWNER
	await check_warns(grab, "a grab will be denied")


func test_warns_about_throwing_a_node_that_is_not_a_body() -> void:
	grab.root_path = ^"../../Lamp"
	(scene_node(^"Lamp/SyncedNode") as SyncedNode).live_properties = ["transform"]
	grab.throw_scale = 2.0
	await check_warns(grab, "only a RigidBody3D can be thrown")


func test_warns_about_a_grip_point_that_is_not_below_the_node() -> void:
	grab.grip_points = [^"../../Lamp"]
	await check_warns(grab, "must be a Marker3D below the node")


func test_the_reach_and_both_hands_of_a_grip_point_are_drawn() -> void:
	var ball: Node3D = grab.get_parent()
	var marker := Marker3D.new()
	marker.position.x = 0.3
	ball.add_child(marker)
	grab.grip_points = [grab.get_path_to(marker)]
	grab.auto_grab = true
	var lines: Dictionary = load("res://addons/synced_node/editor/gizmo_plugin.gd")._get_lines(ball)
	check_equal(lines.right_hand[0].is_equal_approx(marker.position) and lines.left_hand[0].is_equal_approx(-marker.position), true, "the hands are mirrored")
	check_equal(lines.reach[0].length() >= grab.reach - 0.001, true, "the reach surrounds the node")
