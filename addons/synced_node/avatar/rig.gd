extends RefCounted
## The nodes through which this player sees the world. Moves the player's avatar along with them.

const EYE_HEIGHT := 1.6
## A longer step in one frame is a teleport, in meters.
const STEP_MAX := 1.0
const WAVE_SECONDS := 1.6
const RAISE_SECONDS := 0.25
const SWINGS_PER_SECOND := 2.5
## The positions of the right hand relative to the eyes, without a headset.
const RESTING := Vector3(0.24, -0.3, -0.34)
const ELBOW := Vector3(0.32, -0.25, -0.4)
const FOREARM := Vector3(0.0, 0.22, 0.0)

## The XROrigin3D, or a camera without one.
var _root: Node3D
var _camera: Camera3D
## The transform that the root had before it was placed on the circle.
var _center: Variant
var _wave_seconds_left := 0.0
## From 0 for a resting hand to 1 for a waving one.
var _raised := 0.0
var _swing := 0.0


## Finds the nodes for [member SyncedAvatar.follow]. Returns false if there is no camera.
func find(follow: Node3D, viewport: Viewport) -> bool:
	_camera = follow as Camera3D if follow is Camera3D else viewport.get_camera_3d()
	if follow is XROrigin3D:
		for child in follow.get_children():
			if child is XRCamera3D:
				_camera = child
	if _camera == null or not _camera.is_inside_tree():
		return false
	var root: Node3D = _camera.get_parent() if _camera.get_parent() is XROrigin3D else _camera
	if root != _root:
		_root = root
		_center = null
	return true


## Gives each player another place. The second player is opposite the first, and later ones halve
## the gaps.
func place_on_circle(radius: float, player_id: int) -> void:
	if _center == null:
		_center = _root.global_transform
	var angle := 0.0
	for bit in 8:
		angle += ((player_id - 1) >> bit & 1) * PI / (1 << bit)
	var center: Transform3D = _center
	var turned := center.basis.rotated(Vector3.UP, angle)
	_root.global_transform = Transform3D(turned, center.origin + _heading(turned).z * radius)
	_root.reset_physics_interpolation()


## Returns the avatar's global transform: that of the play area, or the floor below the camera.
func get_floor() -> Transform3D:
	if _has_headset():
		return _root.get_global_transform_interpolated().orthonormalized()
	var eyes := _camera.get_global_transform_interpolated()
	return Transform3D(_heading(eyes.basis), eyes.origin + Vector3.DOWN * EYE_HEIGHT)


func wave() -> void:
	_wave_seconds_left = WAVE_SECONDS


func move(avatar: Node3D, delta: float, animate_hands: bool) -> void:
	var before := avatar.global_position
	avatar.global_transform = get_floor()
	if avatar.global_position.distance_to(before) > STEP_MAX:
		avatar.synced.teleport()
	# With a headset, the trackers move the head and the hands. Otherwise they stream these poses.
	if _has_headset():
		return
	var eyes := Vector3.UP * EYE_HEIGHT
	var gaze := _camera.get_global_transform_interpolated().basis.orthonormalized()
	avatar.head.transform = Transform3D(_heading(gaze).inverse() * gaze, eyes)
	if not animate_hands:
		return
	var resting := Transform3D(Basis.from_euler(Vector3(1.9, 0.0, 0.0)) * Basis(Vector3.UP, 0.9), eyes + RESTING)
	avatar.left_hand.transform = Transform3D.FLIP_X * resting * Transform3D.FLIP_X
	_wave_seconds_left = maxf(_wave_seconds_left - delta, 0.0)
	_raised = move_toward(_raised, signf(_wave_seconds_left), delta / RAISE_SECONDS)
	_swing = fmod(_swing + delta * SWINGS_PER_SECOND * TAU, TAU)
	var arm := Transform3D(Basis(Vector3.BACK, sin(_swing) * 0.35), eyes + ELBOW)
	var waving := arm * Transform3D(Basis(Vector3.BACK, Vector3.DOWN, Vector3.RIGHT), FOREARM)
	avatar.right_hand.transform = resting.interpolate_with(waving, smoothstep(0.0, 1.0, _raised)) if _raised > 0.0 else resting


func _has_headset() -> bool:
	return _root is XROrigin3D and XRServer.get_tracker(&"head") != null


## Returns the part of a rotation that is about the vertical axis.
static func _heading(basis: Basis) -> Basis:
	return Basis(Vector3.UP, basis.orthonormalized().get_euler().y)
