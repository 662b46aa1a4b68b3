extends Node3D
## Has the properties of the VRM addon's node for spring bones: a limp tail that rests on a ball.

var internal_modifier_node: Node3D
var spring_bones := [Chain.new()]


# Reveals that the script still runs, by updating the skeleton in every frame.
func _process(delta: float) -> void:
	$"../Skeleton3D".advance(delta)


class Chain extends Resource:
	var joint_nodes: PackedStringArray = ["Tail", "TailEnd"]
	var stiffness_force: PackedFloat64Array = [0.0]
	var drag_force: PackedFloat64Array
	var hit_radius: PackedFloat64Array
	var gravity_power: PackedFloat64Array
	var gravity_dir: PackedVector3Array
	var stiffness_scale := 1.0
	var drag_force_scale := 1.0
	var hit_radius_scale := 0.0
	var gravity_scale := 0.1
	var gravity_dir_default := Vector3.DOWN
	var collider_groups := [Group.new()]


class Group extends Resource:
	var colliders := [Collider.new()]


class Collider extends Resource:
	var bone := "Head"
	var offset := Vector3(0.0, -0.4, 0.0)
	var radius := 0.2
	var is_capsule := false
