extends RefCounted
## The nodes through which this player sees the world. Moves the player's avatar along with them.

const Body := preload("body.gd")
const EYE_HEIGHT := 1.6
const EYES := Vector3.UP * EYE_HEIGHT
const WAVE_SECONDS := 1.6
const RAISE_SECONDS := 0.25
const SWINGS_PER_SECOND := 2.5
## The positions of the right hand relative to the eyes, without a headset.
const HANGING := Vector3(0.21, -0.75, -0.05)
const CARRYING := Vector3(0.24, -0.3, -0.34)
const ELBOW := Vector3(0.32, -0.25, -0.25)
const FOREARM := Vector3(0.0, 0.22, 0.0)
const HANGING_PITCH := -0.2
const HANGING_POSE := Transform3D(Basis(Vector3.RIGHT, HANGING_PITCH), EYES + HANGING)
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

var _has_headset := false
var _had_headset := false
## Whether only the avatar's pose needs an update, as long as the rig remains the same.
var _is_settled := false
## The extension's [code]SyncedRigFollower[/code].
var _follower := SyncedSpawner._create_rig_follower()
## The eye height for which the world is scaled, and the one toward which that moves.
var _fitted_height := 0.0
var _target_height := 0.0
## The counterpart of the world scale without a headset.
var _camera_scale := 1.0
## The XROrigin3D, or a camera without one.
var _root: Node3D
## The transform that the root had before it was placed on the circle, relative to the world root.
var _center: Variant
var _wave_seconds_left := 0.0
## From 0 for a resting hand to 1 for a waving one.
var _raised := 0.0
var _swing := 0.0
## For the left and the right hand, from 0 if it hangs down to 1 if it carries something.
var _lifted: Array[float] = [0.0, 0.0]


func _init() -> void:
	_follower.camera_height = EYE_HEIGHT


## [param followed] is an [XROrigin3D], a camera, or else a node in the player's viewport. Returns
## false if there is no camera.
func find(followed: Node) -> bool:
	var root: Node3D = _follower.find(followed)
	if root == null:
		return false
	if root != _root:
		_scale_camera(1.0)
		_root = root
		_center = null
	_has_headset = _follower.has_headset()
	_is_settled = false
	return true


## Gives each player another place. The second player is opposite the first, and later ones halve
## the gaps.
func place_on_circle(radius: float, player_id: int) -> void:
	_scale_camera(1.0)
	var world: Transform3D = _follower.world
	if _center == null:
		_center = world.affine_inverse() * _root.global_transform
	var angle := 0.0
	for bit in 8:
		angle += ((player_id - 1) >> bit & 1) * PI / (1 << bit)
	var center: Transform3D = _center
	var turned := center.basis.rotated(Vector3.UP, angle)
	_root.global_transform = world * Transform3D(turned, center.origin + _heading(turned).z * radius)
	_root.reset_physics_interpolation()


## Returns the [XROrigin3D], a camera without one, or [code]null[/code].
func get_root() -> Node3D:
	return _root if is_instance_valid(_root) and _root.is_inside_tree() else null


## Returns the avatar's global transform: that of the play area, or the floor below the camera.
func get_floor() -> Transform3D:
	return _follower.get_floor()


## Scales the player to the size of a humanoid's model. [code]null[/code] restores the game's scale.
func fit(humanoid: Node3D, delta := 0.0) -> void:
	_scale_camera(humanoid._eye_height / EYE_HEIGHT if humanoid != null and not _has_headset else 1.0)
	if humanoid != null and _has_headset:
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


func move(avatar: Body, followed: Node, keeps_size: bool, animate_hands: bool, delta: float) -> void:
	if not _is_settled or keeps_size or not _follower.carry(avatar._monitor, followed):
		if avatar.is_queued_for_deletion() or not avatar._is_whole() or not avatar.synced.is_ownership_accepted() or not find(followed):
			return
		if avatar.humanoid != null:
			_keep_calibration(avatar)
			fit(avatar.humanoid if keeps_size else null, delta)
		_is_settled = avatar.player_id != 0 and not keeps_size
		_follower.carry(avatar._monitor, followed)
	elif avatar.humanoid != null:
		eye_height = avatar._measured_height
	avatar.world_scale = XRServer.get_world_scale() if _has_headset else _camera_scale
	# With a headset, the trackers move the hands. Otherwise they stream these poses.
	if animate_hands and not _has_headset:
		_move_hands(avatar, delta)


## Remembers the player's height, and measures it anew when a headset replaces a camera or vice versa.
func _keep_calibration(avatar: Body) -> void:
	if _has_headset != _had_headset and eye_height > 0.0:
		avatar._calibration = Vector2.ZERO
		avatar._apply_calibration()
	_had_headset = _has_headset
	eye_height = avatar.humanoid._poser.get_calibration().x


func _move_hands(avatar: Body, delta: float) -> void:
	var left := Transform3D.FLIP_X * _rest(0, avatar.left_hand, delta) * Transform3D.FLIP_X
	var right := _rest(1, avatar.right_hand, delta)
	if _wave_seconds_left > 0.0 or _raised > 0.0:
		right = _wave_from(right, delta)
	avatar.left_hand.set_transform(Transform3D(left.basis, left.origin * _camera_scale))
	avatar.right_hand.set_transform(Transform3D(right.basis, right.origin * _camera_scale))


func _wave_from(resting: Transform3D, delta: float) -> Transform3D:
	_wave_seconds_left = maxf(_wave_seconds_left - delta, 0.0)
	_raised = move_toward(_raised, signf(_wave_seconds_left), delta / RAISE_SECONDS)
	_swing = fmod(_swing + delta * SWINGS_PER_SECOND * TAU, TAU)
	var arm := Transform3D(Basis(Vector3.BACK, sin(_swing) * 0.35), EYES + ELBOW)
	var waving := arm * Transform3D(Basis(Vector3.BACK, Vector3.DOWN, Vector3.RIGHT) * Basis(Vector3.LEFT, PI / 6.0), FOREARM)
	return resting.interpolate_with(waving, smoothstep(0.0, 1.0, _raised))


## Returns the pose of a hand that does not wave, as if it were the right one.
func _rest(side: int, hand: Node3D, delta: float) -> Transform3D:
	var last := hand.get_child(-1) as Node3D if hand.get_child_count() > 1 else null
	var synced := hand.get_node_or_null(^"SyncedNode") as SyncedNode
	var is_carrying := (last != null and last.visible) or (synced != null and SyncedGrab._is_holding(synced))
	if not is_carrying and _lifted[side] == 0.0:
		return HANGING_POSE
	_lifted[side] = move_toward(_lifted[side], float(is_carrying), delta / RAISE_SECONDS)
	var weight := smoothstep(0.0, 1.0, _lifted[side])
	var basis := Basis(Vector3.RIGHT, lerpf(HANGING_PITCH, PI / 2.0, weight))
	return Transform3D(basis, EYES + HANGING.slerp(CARRYING, weight))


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
	_follower.camera_height = EYE_HEIGHT * scale


## Returns the part of a rotation that is about the vertical axis.
static func _heading(basis: Basis) -> Basis:
	return Basis(Vector3.UP, basis.orthonormalized().get_euler().y)
