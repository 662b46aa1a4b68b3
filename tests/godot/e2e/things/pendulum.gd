extends Thing
## A body on a joint, which remembers where it entered the tree.

@onready var start := global_position


## Returns the joint's anchor point in the world. The physics engines attach the world to different
## ends of a joint. The other end is one meter above the body's origin.
func pivot() -> Vector3:
	var joint: RID = $Joint.get_rid()
	return PhysicsServer3D.pin_joint_get_local_a(joint) + PhysicsServer3D.pin_joint_get_local_b(joint) - Vector3.UP
