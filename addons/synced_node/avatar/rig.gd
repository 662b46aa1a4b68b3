extends RefCounted
## The nodes through which this player sees the world. Moves the player's avatar along with them.

const EYE_HEIGHT := 1.6
## A longer step in one frame is a teleport, in meters.
const STEP_MAX := 1.0
const WAVE_SECONDS := 1.6
const RAISE_SECONDS := 0.25
const SWINGS_PER_SECOND := 2.5
## The positions of the right hand relative to the eyes, without a headset.
const HANGING := Vector3(0.21, -0.75, -0.05)
const CARRYING := Vector3(0.24, -0.3, -0.34)
const ELBOW := Vector3(0.32, -0.25, -0.25)
const FOREARM := Vector3(0.0, 0.22, 0.0)
## A player feels each change of the world scale. It therefore ignores a change of height by fewer meters
## than this, as on tiptoe, and follows a larger one at this many meters per second.
const HEIGHT_TOLERANCE := 0.12
const HEIGHT_SPEED := 0.05

## The rig that has set the world scale, and the game's own value. Two rigs exist while a game replaces
## its level.
static var _scaler_id := 0
static var _replaced_scale := 1.0

## The player's calibrated eye height in real meters, or 0. It outlasts the avatar, because a player
## may enter the next room seated.
var eye_height := 0.0

var _had_headset := false
## The eye height for which the world is scaled, and the one toward which that moves.
var _fitted_height := 0.0
var _target_height := 0.0
## The counterpart of the world scale without a headset.
var _camera_scale := 1.0
## The XROrigin3D, or a camera without one.
var _root: Node3D
var _camera: Camera3D
## The transform that the root had before it was placed on the circle, relative to the world root.
var _center: Variant
## The global transform of the world root.
var _world := Transform3D.IDENTITY
## Until this tick, physics interpolation may mix poses from before and after a shift of the world root.
var _shifted_until_tick := 0
var _wave_seconds_left := 0.0
## From 0 for a resting hand to 1 for a waving one.
var _raised := 0.0
var _swing := 0.0
## For the left and the right hand, from 0 if it hangs down to 1 if it carries something.
var _lifted: Array[float] = [0.0, 0.0]


## Finds the nodes for [member SyncedAvatar.follow], or for the viewport of [param spawner] if that is
## empty. Returns false if there is no camera.
func find(follow: Node3D, spawner: Node) -> bool:
	var world := SyncedSession._get_world_transform()
	if world != _world:
		_world = world
		_shifted_until_tick = Engine.get_physics_frames() + 2
	_camera = SyncedSession._follow_rig(follow if follow is XROrigin3D or follow is Camera3D else spawner)
	if _camera == null or not _camera.is_inside_tree():
		return false
	var root: Node3D = _camera.get_parent() if _camera.get_parent() is XROrigin3D else _camera
	if root != _root:
		_scale_camera(1.0)
		_root = root
		_center = null
	return true


## Gives each player another place. The second player is opposite the first, and later ones halve
## the gaps.
func place_on_circle(radius: float, player_id: int) -> void:
	_scale_camera(1.0)
	if _center == null:
		_center = _world.affine_inverse() * _root.global_transform
	var angle := 0.0
	for bit in 8:
		angle += ((player_id - 1) >> bit & 1) * PI / (1 << bit)
	var center: Transform3D = _center
	var turned := center.basis.rotated(Vector3.UP, angle)
	_root.global_transform = _world * Transform3D(turned, center.origin + _heading(turned).z * radius)
	_root.reset_physics_interpolation()


## Returns the avatar's global transform: that of the play area, or the floor below the camera.
func get_floor() -> Transform3D:
	if _has_headset():
		return _get_shown(_root).orthonormalized()
	var eyes := _get_shown(_camera)
	return Transform3D(_heading(eyes.basis), eyes.origin + Vector3.DOWN * EYE_HEIGHT * _camera_scale)


## Remembers the player's height, and measures it anew when a headset replaces a camera or vice versa.
func keep_calibration(avatar: Node3D) -> void:
	if _has_headset() != _had_headset and eye_height > 0.0:
		avatar._calibration = Vector2.ZERO
		avatar._apply_calibration()
	_had_headset = _has_headset()
	eye_height = avatar.humanoid._poser.get_calibration().x


## Scales the player to the size of a humanoid's model. [code]null[/code] restores the game's scale.
func fit(humanoid: Node3D, delta := 0.0) -> void:
	_scale_camera(humanoid._eye_height / EYE_HEIGHT if humanoid != null and not _has_headset() else 1.0)
	if humanoid != null and _has_headset():
		if _scaler_id == 0:
			_replaced_scale = XRServer.world_scale
		_scaler_id = get_instance_id()
		if absf(eye_height - _target_height) > HEIGHT_TOLERANCE:
			_target_height = eye_height
		_fitted_height = move_toward(_fitted_height, _target_height, HEIGHT_SPEED * delta) if minf(_fitted_height, _target_height) > 0.0 else _target_height
		XRServer.world_scale = humanoid._eye_height / (_fitted_height if _fitted_height > 0.0 else EYE_HEIGHT)
	elif _scaler_id == get_instance_id():
		XRServer.world_scale = _replaced_scale
		_scaler_id = 0
		_fitted_height = 0.0
		_target_height = 0.0


func wave() -> void:
	_wave_seconds_left = WAVE_SECONDS


func move(avatar: Node3D, delta: float, animate_hands: bool) -> void:
	var before := avatar.global_position
	avatar.global_transform = get_floor()
	# After a shift, the session compares the rig with the world root instead.
	if avatar.global_position.distance_to(before) > STEP_MAX and not _is_shifted():
		avatar.synced.teleport()
	avatar.world_scale = XRServer.world_scale if _has_headset() else _camera_scale
	# With a headset, the trackers move the head and the hands. Otherwise they stream these poses.
	if _has_headset():
		return
	var eyes := Vector3.UP * EYE_HEIGHT
	var gaze := _get_shown(_camera).basis.orthonormalized()
	avatar.head.transform = Transform3D(_heading(gaze).inverse() * gaze, eyes * _camera_scale)
	var left := _rest(0, avatar.left_hand, delta)
	var resting := _rest(1, avatar.right_hand, delta)
	if not animate_hands:
		return
	avatar.left_hand.transform = Transform3D.FLIP_X * left * Transform3D.FLIP_X
	_wave_seconds_left = maxf(_wave_seconds_left - delta, 0.0)
	_raised = move_toward(_raised, signf(_wave_seconds_left), delta / RAISE_SECONDS)
	_swing = fmod(_swing + delta * SWINGS_PER_SECOND * TAU, TAU)
	var arm := Transform3D(Basis(Vector3.BACK, sin(_swing) * 0.35), eyes + ELBOW)
	var waving := arm * Transform3D(Basis(Vector3.BACK, Vector3.DOWN, Vector3.RIGHT) * Basis(Vector3.LEFT, PI / 6.0), FOREARM)
	avatar.right_hand.transform = resting.interpolate_with(waving, smoothstep(0.0, 1.0, _raised)) if _raised > 0.0 else resting
	avatar.left_hand.position *= _camera_scale
	avatar.right_hand.position *= _camera_scale


## Returns the pose of a hand that does not wave, as if it were the right one.
func _rest(side: int, hand: Node3D, delta: float) -> Transform3D:
	var last := hand.get_child(-1) as Node3D if hand.get_child_count() > 1 else null
	var synced := hand.get_node_or_null(^"SyncedNode") as SyncedNode
	var is_carrying := (last != null and last.visible) or (synced != null and SyncedGrab._is_holding(synced))
	_lifted[side] = move_toward(_lifted[side], float(is_carrying), delta / RAISE_SECONDS)
	var weight := smoothstep(0.0, 1.0, _lifted[side])
	var basis := Basis(Vector3.RIGHT, lerpf(-0.2, PI / 2.0, weight))
	return Transform3D(basis, Vector3.UP * EYE_HEIGHT + HANGING.slerp(CARRYING, weight))


## Moves the camera so that the floor stays where it is.
func _scale_camera(scale: float) -> void:
	var applied: float = _root.get_meta(&"_synced_scale", 1.0) if is_instance_valid(_root) else scale
	if scale != applied:
		_root.set_meta(&"_synced_scale", scale)
		var parent := _root.get_parent_node_3d()
		var up := parent.global_basis.inverse().y if parent != null and parent.is_inside_tree() else Vector3.UP
		_root.position += up * EYE_HEIGHT * (scale - applied)
		_root.reset_physics_interpolation()
	_camera_scale = scale


func _is_shifted() -> bool:
	return Engine.get_physics_frames() < _shifted_until_tick


func _get_shown(node: Node3D) -> Transform3D:
	return node.global_transform if _is_shifted() else node.get_global_transform_interpolated()


func _has_headset() -> bool:
	return _root is XROrigin3D and XRServer.get_tracker(&"head") != null


## Returns the part of a rotation that is about the vertical axis.
static func _heading(basis: Basis) -> Basis:
	return Basis(Vector3.UP, basis.orthonormalized().get_euler().y)
