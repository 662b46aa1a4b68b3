class_name Player
extends XROrigin3D
## The player at this machine. The SyncedAvatar follows this node and shows it to the others.

const REACH_METERS := 2.6
const NOTICE_SEC := 4.0

@export var avatars: SyncedAvatar

var world: World
## Null while the game is connecting.
var avatar: SyncedAvatar.Body:
	get:
		return avatars.get_avatar()

var _fade: Tween

@onready var camera: XRCamera3D = $Camera
@onready var _notice: Label3D = $Camera/Notice


func _ready() -> void:
	# After the SyncedAvatar, which moves the hands at priority 1000.
	process_priority = 1001


func _process(delta: float) -> void:
	for seat in world.card_table.seats:
		var player_id := seat.synced.get_owner_id()
		var seated := avatars.get_avatar(player_id) if player_id != 0 else null
		if seated != null and seated.is_local() and not get_viewport().use_xr:
			seat.fan.raise(seated, delta)
		seat.fan.follow(seated)


func holds_cards() -> bool:
	return world.card_table.seats.any(func(seat: Seat) -> bool: return seat.synced.is_owner() and seat.fan.has_cards())


## Walks relative to where the player looks. [param step] is in meters, with -Y as forward.
func walk(step: Vector2) -> void:
	var moved := Vector3(step.x, 0.0, step.y).rotated(Vector3.UP, camera.global_rotation.y)
	position = Yard.inside(position + moved)


## Returns the first body or [Pressable] along the -Z axis of [param from], as intersect_ray() does.
func cast_ray(from: Transform3D) -> Dictionary:
	var ray := PhysicsRayQueryParameters3D.create(from.origin, from * (Vector3.FORWARD * REACH_METERS))
	ray.collide_with_areas = true
	var hit := get_world_3d().direct_space_state.intersect_ray(ray)
	if hit.get("collider") is Pressable:
		hit.collider.point_at()
	return hit


## Shows a message in front of the eyes, because a headset does not show the HUD.
func tell(text: String) -> void:
	_notice.text = text
	_notice.transparency = 0.0
	if _fade != null:
		_fade.kill()
	_fade = create_tween()
	_fade.tween_property(_notice, ^"transparency", 1.0, 0.5).set_delay(NOTICE_SEC)
	_fade.tween_callback(_notice.set_text.bind(""))
