extends Thing
## A body on a joint, which remembers where it entered the tree.

@onready var start := global_position


## The point of the world that the joint holds on to. The physics engines put the world at different
## ends of a joint; the other end is one meter above the body's origin.
func pivot() -> Vector3:
	var joint: RID = $Joint.get_rid()
	return PhysicsServer3D.pin_joint_get_local_a(joint) + PhysicsServer3D.pin_joint_get_local_b(joint) - Vector3.UP
