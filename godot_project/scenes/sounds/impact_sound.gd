class_name ImpactSound
extends Node
## Plays a sound when the parent body hits something. Every game simulates the body, so no call is
## needed.

const QUIET_METERS_PER_SEC := 0.7
const LOUD_METERS_PER_SEC := 6.0

@export var sound := &"wood"

@onready var _body: RigidBody3D = get_parent()


func _ready() -> void:
	_body.contact_monitor = true
	_body.max_contacts_reported = maxi(_body.max_contacts_reported, 4)
	_body.body_entered.connect(_on_hit.unbind(1))


func _on_hit() -> void:
	var state := PhysicsServer3D.body_get_direct_state(_body.get_rid())
	var speed := 0.0
	for contact in state.get_contact_count():
		speed = maxf(speed, state.get_contact_impulse(contact).length() / _body.mass)
	if speed > QUIET_METERS_PER_SEC:
		Sounds.play(sound, _body.global_position, minf(speed / LOUD_METERS_PER_SEC, 1.0))
