extends RefCounted
## An instance of a hand scene that only displays another player's hand.
##
## The paths of poses and materials come from that player. They are only compared with local ones.

## The hand_offset_mode in which XR Tools does not move the mesh.
const OFFSET_DISABLED := 4
## SyncedXRTools adds grab points and pose areas to this group.
const POSE_GROUP := &"_synced_hand_poses"
const MATERIALS := "res://addons/godot-xr-tools/hands/materials"

static var _stock_materials := PackedStringArray()

var root: Node3D

var _default_pose: Resource
var _default_material: Material
var _animations: Array[Animation] = []


## [param hand] must not have entered the tree.
func _init(hand: Node3D, parent: Node) -> void:
	root = hand
	_reduce_root()
	for node in root.find_children("*", "", true, false):
		_reduce(node)
	root.set(&"hand_offset_mode", OFFSET_DISABLED)
	parent.add_child(root)
	# A remote hand has no controller to follow in each physics step.
	root.set_physics_process(false)
	root.top_level = false
	root.transform = Transform3D.IDENTITY
	_default_pose = root.get(&"default_pose")
	var mesh: MeshInstance3D = root.get(&"_hand_mesh")
	if mesh != null:
		_default_material = mesh.get_active_material(0)


func place(offset: Transform3D, size: float) -> void:
	root.scale = Vector3.ONE * size
	if root.get_child_count() > 0 and root.get_child(0) is Node3D and offset.is_finite():
		root.get_child(0).transform = offset


## Shows the animations with these paths. The scene's own replace those that this game lacks.
func show_pose(open_path: String, closed_path: String, own_pose: Resource, listed: PackedStringArray) -> void:
	if _default_pose == null:
		return
	var pose := _default_pose.duplicate()
	var open := _find_animation(open_path, own_pose, listed)
	var closed := _find_animation(closed_path, own_pose, listed)
	if open != null:
		pose.set(&"open_pose", open)
	if closed != null:
		pose.set(&"closed_pose", closed)
	root.set(&"default_pose", pose)


## Shows the material with this path. If this game lacks it, the color is applied to another one.
func show_material(path: String, color: Color, own: Material, listed: PackedStringArray) -> void:
	var material := _find_material(path, own, listed) if not path.is_empty() else null
	if material is BaseMaterial3D and not material.albedo_color.is_equal_approx(color):
		material = material.duplicate()
		material.albedo_color = color
	root.set(&"hand_material_override", material)


func _find_material(path: String, own: Material, listed: PackedStringArray) -> Material:
	for material: Material in [own, _default_material]:
		if material != null and material.resource_path == path:
			return material
	if _stock_materials.is_empty() and DirAccess.dir_exists_absolute(MATERIALS):
		for file in ResourceLoader.list_directory(MATERIALS):
			_stock_materials.append(MATERIALS.path_join(file))
	var found := _load_listed(path, listed + _stock_materials) as Material
	if found != null:
		return found
	return own if own != null else _default_material


func _find_animation(path: String, own_pose: Resource, listed: PackedStringArray) -> Animation:
	if path.is_empty():
		return null
	for animation in _animations:
		if animation.resource_path == path:
			return animation
	var poses := [own_pose]
	for node in root.get_tree().get_nodes_in_group(POSE_GROUP):
		poses.append_array([node.get(&"hand_pose"), node.get(&"left_pose"), node.get(&"right_pose")])
	for pose: Resource in poses.filter(is_instance_valid):
		for animation: Animation in [pose.get(&"open_pose"), pose.get(&"closed_pose")]:
			if animation != null and animation.resource_path == path:
				return animation
	return _load_listed(path, listed) as Animation


static func _load_listed(path: String, listed: PackedStringArray) -> Resource:
	for local_path in listed:
		if ResourceUID.ensure_path(local_path) == path:
			return load(local_path)
	return null


## Replaces a script that extends XRToolsHand with that class, because it may expect a controller.
func _reduce_root() -> void:
	var base: Script = root.get_script()
	while base != null and base.get_global_name() != &"XRToolsHand":
		base = base.get_base_script()
	if base == null or base == root.get_script():
		return
	var kept := [root.get(&"hand_blend_tree"), root.get(&"default_pose"), root.get(&"hand_material_override")]
	_disconnect(root)
	root.set_script(base)
	root.set(&"hand_blend_tree", kept[0])
	root.set(&"default_pose", kept[1])
	root.set(&"hand_material_override", kept[2])


## Keeps a part from acting. Its player's game already presses and pushes with it.
func _reduce(node: Node) -> void:
	if node.get_script() != null:
		_disconnect(node)
		node.set_script(null)
	if node is CollisionObject3D:
		node.collision_layer = 0
		node.collision_mask = 0
	if node is AnimationPlayer and node.has_animation_library(&""):
		# XR Tools stores a custom pose in the library, which all instances of the scene share.
		var library: AnimationLibrary = node.get_animation_library(&"").duplicate()
		node.remove_animation_library(&"")
		node.add_animation_library(&"", library)
		for animation_name in library.get_animation_list():
			_animations.append(library.get_animation(animation_name))


static func _disconnect(node: Node) -> void:
	for connection in node.get_incoming_connections():
		if connection.flags & CONNECT_PERSIST:
			connection["signal"].disconnect(connection.callable)
