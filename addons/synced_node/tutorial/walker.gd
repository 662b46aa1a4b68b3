extends Node3D
# For trying the recipes without a headset. Attach it to the XROrigin3D or the Camera3D beside the
# SyncedAvatar. W and S walk, A and D turn, and E takes the nearest thing or lets go of it.

const REACH := 2.0

@onready var _avatars: SyncedAvatar = $"../SyncedAvatar"


func _process(delta: float) -> void:
	rotate_y(_axis(KEY_D, KEY_A) * 2.0 * delta)
	position += basis.z * _axis(KEY_W, KEY_S) * 1.5 * delta


func _unhandled_key_input(event: InputEvent) -> void:
	var me := _avatars.get_avatar()
	if me == null or not event.is_pressed() or event.is_echo() or event.keycode != KEY_E:
		return
	var nearest: SyncedGrab
	var least := REACH
	for grab: SyncedGrab in get_tree().root.find_children("*", "SyncedGrab", true, false):
		if grab.is_held_locally():
			grab.release()
			return
		var distance := me.head.to_global(Vector3(0, -0.4, -0.5)).distance_to(grab.get_parent().global_position)
		if distance < least and grab.can_grab():
			nearest = grab
			least = distance
	if nearest != null:
		# The thing points forward once the hand has risen.
		nearest.get_parent().global_transform = me.right_hand.global_transform.rotated_local(Vector3.LEFT, PI / 2.0)
		nearest.grab(me.right_hand.get_node("SyncedNode"))


func _axis(negative: Key, positive: Key) -> float:
	return float(Input.is_key_pressed(positive)) - float(Input.is_key_pressed(negative))
