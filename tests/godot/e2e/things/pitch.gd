extends Node3D
## A weightless ball above a floor, with two areas and a wall along X, and a paddle behind it.

signal hit

## The ball's confirmed contacts, each with its cause.
var events: Array[String] = []
var ball := RigidBody3D.new()
var synced := SyncedNode.new()


func _ready() -> void:
	_add(StaticBody3D.new(), "Floor", Vector3(0, -1.5, 0), Vector3(200, 1, 200))
	_add(StaticBody3D.new(), "Wall", Vector3(4.5, 0, 0))
	_add(Area3D.new(), "Near", Vector3(2.5, 0, 0)).collision_layer = 0
	_add(Area3D.new(), "Far", Vector3(3.5, 0, 0))
	var hand := SyncedNode.new()
	hand.live_properties = ["transform"]
	_add(StaticBody3D.new(), "Paddle", Vector3(-2, 0, 0)).add_child(hand, true)
	ball.gravity_scale = 0.0
	ball.lock_rotation = true
	ball.linear_damp_mode = RigidBody3D.DAMP_MODE_REPLACE
	ball.physics_material_override = PhysicsMaterial.new()
	ball.physics_material_override.friction = 0.3
	synced.live_properties = ["transform"]
	synced.ownership_transfer = SyncedNode.TRANSFER_ALWAYS
	synced.confirm_contacts = true
	synced.contact_confirmed.connect(_note)
	_add(ball, "Ball", Vector3.ZERO, Vector3.ONE * 0.2).add_child(synced, true)


## Takes the ball and sends it upward, as soon as the local copy is in the far area.
func return_from_far() -> void:
	await $Far.body_entered
	synced.request_ownership()
	ball.linear_velocity = Vector3.UP * 3.0


func _note(contact: Dictionary) -> void:
	var other: String = contact.other_collider.name if contact.other_collider else "null"
	events.append("%s %d" % ["touch" if contact.kind == "touch" else other, contact.player_id])
	if contact.kind == "hit":
		hit.emit()


func _add(node: CollisionObject3D, its_name: String, at: Vector3, size := Vector3.ONE) -> CollisionObject3D:
	var shape := CollisionShape3D.new()
	shape.shape = BoxShape3D.new()
	shape.shape.size = size
	node.add_child(shape)
	node.name = its_name
	node.position = at
	add_child(node)
	return node
