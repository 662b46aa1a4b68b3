class_name Playroom
extends Node3D
## A test room for Godot XR Tools, with actions for the player's right hand.

const BEFORE_IT := Vector3(0.0, 0.05, 0.2)
const METERS_PER_SEC := 3.0

## The name and owner of each object whose pickup was denied.
var denied: Array = []
## For each shot of [method arm_ball], whether the trigger was down and this player held the gun.
var shots: Array = []
var body: Node3D

@onready var right_hand := Controller.plug_in(self, &"right_hand", Vector3(0.0, 1.4, 0.8))
@onready var left_hand := Controller.plug_in(self, &"left_hand", Vector3(-0.4, 1.4, 0.8))
## The visible right hand of the local player.
@onready var seen_hand: Node3D = $XROrigin3D/RightHand/CollisionHand/Hand
@onready var pickup: Node3D = $XROrigin3D/RightHand/CollisionHand/Pickup


func _ready() -> void:
	($SyncedXRTools as SyncedXRTools).grab_denied.connect(func(pickable: Node3D, owner_id: int) -> void:
		denied.append([pickable.name, owner_id]))


func add_lever(lever_name: String, place: Vector3) -> void:
	var lever: Node3D = (load("res://things/lever.tscn") as PackedScene).instantiate()
	lever.name = lever_name
	lever.position = place
	add_child(lever)


## Lets the spawner make a ball that is reserved for its maker, and later gets a synced child.
func offer_tool() -> void:
	$SyncedSpawner.spawn_function = func(place: Vector3) -> Node:
		var tool: RigidBody3D = (load("res://things/ball.tscn") as PackedScene).instantiate()
		var grab := SyncedGrab.new()
		grab.keep_ownership = true
		var synced := SyncedNode.new()
		synced.live_properties = ["transform"]
		for child: Node in [synced, grab]:
			tool.add_child(child, true)
		var part := Node.new()
		part.add_child(SyncedNode.new(), true)
		tool.ready.connect(tool.add_child.bind(part, true), CONNECT_DEFERRED)
		tool.position = place
		tool.gravity_scale = 0.0
		tool.add_to_group(&"tools")
		return tool


func tool_path() -> NodePath:
	var tool := get_tree().get_first_node_in_group(&"tools")
	return get_path_to(tool) if tool else ^""


## Makes the ball a gun that uses its controller without a check, as single-player games do.
func arm_ball() -> void:
	var controller: XRController3D = $XROrigin3D/RightHand
	var rumbler: Node = load("res://addons/godot-xr-tools/rumble/rumbler.gd").new()
	rumbler.name = "Rumbler"
	controller.add_child(rumbler)
	rumbler.owner = self
	var gun := pickable("Ball")
	gun.connect(&"picked_up", func(_gun: Node) -> void: gun.set_meta(&"controller", gun.call(&"get_picked_up_by_controller")))
	gun.connect(&"action_pressed", func(_gun: Node) -> void:
		var held_by: XRController3D = gun.get_meta(&"controller")
		held_by.find_child("Rumbler").call(&"rumble")
		held_by.find_child("*Hand").rotate_x(0.0)
		shots.append([held_by.is_button_pressed("trigger_click"), gun.call(&"get_picked_up_by") == pickup]))


## Adds a body that turns and teleports the player, but neither walks nor falls.
func add_body() -> void:
	body = (load("res://addons/godot-xr-tools/player/player_body.tscn") as PackedScene).instantiate()
	body.set(&"enabled", false)
	$XROrigin3D.add_child(body)


func pickable(path: NodePath) -> RigidBody3D:
	return get_node(path)


## Whether the player's right hand holds a thing.
func holds(path: NodePath) -> bool:
	return pickup.get(&"picked_up_object") == get_node(path)


func has_snapped(zone: NodePath, path: NodePath) -> bool:
	return get_node(zone).get(&"picked_up_object") == get_node(path)


## Returns the local copy of another player's right hand.
func hand_of(player_id: int) -> Node3D:
	var hands := hands_of(player_id)
	return null if hands.is_empty() else hands[0].get_node("RightHand") as Node3D


## Returns the pairs of hands that are displayed for a player.
func hands_of(player_id: int) -> Array[Node]:
	return $SyncedXRTools.find_children("Hands_%d_*" % player_id, "", false, false)


func move_to(place: Vector3) -> void:
	await right_hand.move_to(place, METERS_PER_SEC)


## Moves the hand to an object until XR Tools selects it for pickup.
func reach(path: NodePath) -> void:
	var thing := pickable(path)
	await move_to(thing.global_position + BEFORE_IT)
	while not _is_offered(thing):
		await get_tree().physics_frame


func take(path: NodePath) -> void:
	await reach(path)
	await press_grip()


## Raises the hand steadily for as long as it holds the ball.
func raise_until_released() -> void:
	while holds("Ball"):
		await move_to(right_hand.place() + Vector3.UP * 0.05)


func press_grip() -> void:
	right_hand.press_grip()
	await get_tree().create_timer(0.1).timeout


func release_grip() -> void:
	right_hand.release_grip()
	await get_tree().create_timer(0.1).timeout


## Throws the held object straight up, releasing it while the hand is still moving.
func throw_up(meters_per_sec: float) -> void:
	right_hand.move_to(right_hand.place() + Vector3.UP, meters_per_sec)
	await get_tree().create_timer(0.2).timeout
	right_hand.release_grip()


## Closes the hand as soon as the object comes within reach.
func catch(path: NodePath) -> void:
	while not _is_offered(pickable(path)):
		await get_tree().process_frame
	right_hand.press_grip()


## Points at a thing that is out of reach.
func point_at(path: NodePath) -> void:
	var thing := pickable(path)
	right_hand.point_at(thing.global_position, pickup)
	await get_tree().create_timer(0.2).timeout
	# XR Tools 4.5.1 looks for a method "can_ranged_grab", but that is a property, so it finds no
	# objects in range.
	var in_range: Array = pickup.get(&"_object_in_ranged_area")
	if thing not in in_range:
		in_range.append(thing)
	while not _is_offered(thing):
		await get_tree().process_frame


func _is_offered(thing: Node3D) -> bool:
	var closest: Node3D = pickup.get(&"closest_object")
	return closest != null and (closest == thing or closest == thing.call(&"get_picked_up_by"))
