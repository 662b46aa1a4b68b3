extends Node
## Ports the demo of XR Tools as the manual describes, and plays it with the right hand.

const METERS_PER_SEC := 4.0
## The height at which a hand passes over the furniture.
const CLEARANCE := 2.2

var staging: Node
var tools := SyncedXRTools.new()
var avatars := SyncedAvatar.new()
## The level, once it is visible.
var level: Node3D
var pickup: Node3D
var is_playing := false
## The numbers among the arguments of each emission, by signal.
var heard: Dictionary[String, Array] = {}

var hand: Node3D:
	get: return tools._get_seen_node(&"right_hand")

@onready var right_hand := Controller.plug_in(self, &"right_hand", Vector3(0.3, 1.4, -0.3))
@onready var left_hand := Controller.plug_in(self, &"left_hand", Vector3(-0.3, CLEARANCE, -0.3))


static func file_of(level_name: String) -> String:
	return "res://scenes/%s_demo/%s_demo.tscn" % [level_name, level_name]


func start(main_scene: String, level_name: String) -> void:
	var main := (load("res://demo_%s.tscn" % main_scene) as PackedScene).instantiate()
	staging = main if main.name == &"DemoStaging" else main.find_child("DemoStaging")
	staging.main_scene = file_of(level_name)
	staging.prompt_for_continue = false
	staging.scene_visible.connect(_on_visible.unbind(1))
	avatars.show_hands = false
	avatars.voice_enabled = false
	staging.add_child(tools, true)
	staging.add_child(avatars, true)
	main.tree_entered.connect(get_tree().set_current_scene.bind(main))
	get_tree().node_added.connect(_avoid_own_errors)
	get_tree().node_added.connect(_make_tokens_consumable)
	get_tree().root.add_child(main)


## Does what the demo's teleporters do.
func go(level_name: String) -> void:
	level.load_scene(file_of(level_name))
	level = null
	right_hand.move_to(Vector3(0.3, 1.4, -0.3), 2.0 * METERS_PER_SEC)


func is_in(level_name: String) -> bool:
	return is_instance_valid(level) and level.scene_file_path == file_of(level_name)


## Finds a node of the level by the names of some of its ancestors, such as "Table1/Teacup".
func at(names: String) -> Node:
	var node: Node = level
	for part in names.split("/"):
		node = node.get_node(part) if node.has_node(part) else node.find_child(part, true, false)
	return node


func owner_of(names: String) -> int:
	return at(names + "/SyncedNode").get_owner_id()


## The scene that shows another player's right hand, or null if none is visible.
func model_of(player_id: int) -> Node3D:
	for hands in tools.find_children("Hands_%d_*" % player_id, "", false, false):
		var model := hands.get_node("RightHand").get_child(-1) as Node3D
		if model != null and model.is_visible_in_tree():
			return model
	return null


## The players whose hand is shown with this level's hand scene, and those whose avatar is shown.
func company() -> Array:
	var others := SyncedSession.get_players().keys()
	others.erase(SyncedSession.get_player_id())
	return [
		others.filter(func(id: int) -> bool: return model_of(id) != null and model_of(id).scene_file_path == hand.scene_file_path),
		others.filter(func(id: int) -> bool: return avatars.get_avatar(id) != null and avatars.get_avatar(id).is_visible_in_tree()),
	]


func closed_pose_of(model: Node) -> Animation:
	return model._animation_player.get_animation(model._tree_root.get_node("ClosedHand1").animation)


func listen(names: String, signals: Array, prefix := "") -> void:
	for signal_name: String in signals:
		heard[prefix + signal_name] = []
		at(names).connect(signal_name, func(...arguments: Array) -> void:
			heard[prefix + signal_name].append(arguments.filter(func(it: Variant) -> bool: return it is float)))


func move_by(step: Vector3, meters_per_sec := 1.0) -> void:
	await right_hand.move_to(right_hand.place() + step * at("XROrigin3D").global_basis, meters_per_sec)
	await ticks(6)


func reach(place: Vector3) -> void:
	var local: Vector3 = at("XROrigin3D").to_local(place)
	for stop: Vector3 in [right_hand.place(), local]:
		await right_hand.move_to(Vector3(stop.x, CLEARANCE, stop.z), METERS_PER_SEC)
	await right_hand.move_to(local, METERS_PER_SEC)
	await ticks(6)


func take(names: String, above := 0.15) -> void:
	var thing: Node3D = at(names)
	await reach(thing.global_position + Vector3.UP * above)
	if is_instance_valid(thing):
		pickup._pick_up_object(thing.get_picked_up_by() if thing.is_picked_up() else thing)
	await ticks(6)


func drop() -> void:
	pickup.drop_object()
	# XR Tools fails if an object is freed within half a second of being held.
	await ticks(45)


## Drops the held object as if it were within reach of a snap zone or a snap path.
func drop_on(names: String) -> void:
	var thing: Node3D = pickup.picked_up_object
	pickup.drop_object()
	thing.global_position = at(names).global_position
	at(names)._on_target_dropped(thing)
	await ticks(45)


## Walks, turns, and uses the level's pickables and handles that are this player's share.
func play() -> void:
	is_playing = true
	if is_in("audio") and SyncedSession.get_player_id() == 3:
		await take("OnTable/Token")
		await drop_on("ArcadeHoops/SnapZone")
	var things := level.find_children("*", "XRToolsPickable", true, false)
	for index in range(SyncedSession.get_player_id() - 1, things.size(), 6):
		if is_instance_valid(things[index]):
			await take(level.get_path_to(things[index]))
			await move_by(Vector3(0.1, 0.1, 0.1))
			await drop()
	await right_hand.move_to(Vector3(0.3, 1.4, -0.3), METERS_PER_SEC)
	for controller: Controller in [left_hand, right_hand]:
		controller.push_stick(Vector2.RIGHT)
		await ticks(15)
		controller.push_stick(Vector2.ZERO)
	is_playing = false


## The largest distance between a snapped object and its zone, while the zone rises to a height.
func slip_until(names: String, height: float) -> float:
	var zone: Node3D = at(names).get_picked_up_by()
	var slip := 0.0
	while zone.global_position.y < height:
		await get_tree().process_frame
		slip = maxf(slip, zone.global_position.distance_to(at(names).global_position))
	return slip


func ticks(count: int) -> void:
	for tick in count:
		await get_tree().physics_frame


func _on_visible(scene: Node3D) -> void:
	level = scene
	pickup = at("XROrigin3D/RightHand/FunctionPickup")


## The arcade frees its tokens, which players may not do to a scene's nodes by default.
func _make_tokens_consumable(node: Node) -> void:
	if node.scene_file_path.ends_with("/token.tscn"):
		var synced := SyncedNode.new()
		synced.live_properties = ["transform"]
		synced.players_can_despawn = true
		node.add_child(synced, true)


## Avoids the errors that the demo also has in single player.
func _avoid_own_errors(node: Node) -> void:
	# The level with the pickables stores null for its debug axes.
	if "layers" in node and node.layers == null:
		node.set_script(null)
	# The body rotates around a zero axis if the hands are exactly side by side.
	if "body_forward_mix" in node:
		node.body_forward_mix = 0.0
