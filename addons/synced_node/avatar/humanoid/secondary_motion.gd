extends RefCounted
## Ties the spring bones and constraints of the VRM addon to the updates of the skeleton.
##
## The addon's script for springs costs more than the rest of an avatar, and assumes one
## update per frame. A [SpringBoneSimulator3D] has the same formulas, and takes its place.

const Retargeting := preload("retargeting.gd")
## The length that VRM gives the last bone of a chain, in the model's meters.
const END_LENGTH := 0.07

var _skeleton: Skeleton3D
var _retargeting: Retargeting
## The skeleton's units per meter of the model.
var _unit: float
var _simulator: SpringBoneSimulator3D
var _chains: Array[Resource] = []
var _constraints: Array[Node] = []
var _shapes: Dictionary[Resource, SpringBoneCollision3D] = {}


## [param root] is a converted instance that has not entered the tree. The addon's classes are recognized
## by their properties, since a project may lack them.
func _init(root: Node, skeleton: Skeleton3D, retargeting: Retargeting) -> void:
	_skeleton = skeleton
	_retargeting = retargeting
	_unit = Retargeting.EYE_HEIGHT / retargeting.eye_height
	for node in root.find_children("*", "", true, false):
		if "internal_modifier_node" in node and "spring_bones" in node:
			_chains.append_array(node.spring_bones.filter(is_instance_valid))
			node.set_script(null)
		elif "internal_modifier_node" in node and "constraints" in node:
			_constraints.append(node)


## Call this once the instance is in the tree.
func start() -> void:
	# They also run as modifiers. Posing a bone in between would update the skeleton in every frame.
	for node in _constraints:
		node.set_process(false)
	if _chains.is_empty():
		return
	_simulator = SpringBoneSimulator3D.new()
	_simulator.mutable_bone_axes = false
	_skeleton.add_child(_simulator, true)
	for chain in _chains:
		_add_chain(chain)


func _add_chain(chain: Resource) -> void:
	var bones := Array(chain.joint_nodes).map(_retargeting.find_original)
	var is_extended: bool = not bones.is_empty() and bones[-1] < 0
	if is_extended:
		bones.pop_back()
	if bones.is_empty() or -1 in bones:
		return
	var index := _simulator.setting_count
	_simulator.setting_count += 1
	_simulator.set_root_bone(index, bones[0])
	_simulator.set_end_bone(index, bones[-1])
	_simulator.set_extend_end_bone(index, is_extended)
	_simulator.set_end_bone_length(index, END_LENGTH * _unit)
	# Without a node, this is the skeleton's space. In any other, the simulator ignores the avatar's scale.
	_simulator.set_center_from(index, SpringBoneSimulator3D.CENTER_FROM_NODE)
	_simulator.set_individual_config(index, true)
	for joint in _simulator.get_joint_count(index):
		_simulator.set_joint_stiffness(index, joint, _at(chain.stiffness_force, joint) * chain.stiffness_scale * _unit)
		_simulator.set_joint_drag(index, joint, _at(chain.drag_force, joint) * chain.drag_force_scale)
		_simulator.set_joint_radius(index, joint, _at(chain.hit_radius, joint) * chain.hit_radius_scale * _unit)
		var down: Vector3 = chain.gravity_dir[joint] if joint < chain.gravity_dir.size() else chain.gravity_dir_default
		if not down.is_zero_approx():
			_simulator.set_joint_gravity(index, joint, _at(chain.gravity_power, joint) * chain.gravity_scale * _unit)
			_simulator.set_joint_gravity_direction(index, joint, down)
	_simulator.set_enable_all_child_collisions(index, false)
	for group: Resource in chain.collider_groups:
		for collider: Resource in group.colliders:
			_add_collision(index, collider)


func _add_collision(index: int, collider: Resource) -> void:
	var bone := _retargeting.find_original(collider.bone)
	if bone < 0:
		return
	if collider not in _shapes:
		_shapes[collider] = _add_shape(collider, bone)
	var count := _simulator.get_collision_count(index)
	_simulator.set_collision_count(index, count + 1)
	_simulator.set_collision_path(index, count, _simulator.get_path_to(_shapes[collider]))


func _add_shape(collider: Resource, parent: int) -> SpringBoneCollision3D:
	var from := _retargeting.convert_offset(parent, collider.offset)
	var to := _retargeting.convert_offset(parent, collider.tail) if collider.is_capsule else from
	var rest := Transform3D(Basis(), from.lerp(to, 0.5))
	var shape: SpringBoneCollision3D
	if from.is_equal_approx(to):
		shape = SpringBoneCollisionSphere3D.new()
	else:
		shape = SpringBoneCollisionCapsule3D.new()
		shape.height = from.distance_to(to) + 2.0 * collider.radius * _unit
		rest.basis = Basis(Quaternion(Vector3.UP, from.direction_to(to)))
	shape.radius = collider.radius * _unit
	# A shape's own offset would not grow with the avatar.
	var bone := _skeleton.add_bone("SpringCollider%d" % _shapes.size())
	_skeleton.set_bone_parent(bone, parent)
	_skeleton.set_bone_rest(bone, rest)
	_skeleton.reset_bone_pose(bone)
	_simulator.add_child(shape)
	shape.bone = bone
	return shape


static func _at(factors: PackedFloat64Array, joint: int) -> float:
	return factors[mini(joint, factors.size() - 1)] if factors else 1.0
