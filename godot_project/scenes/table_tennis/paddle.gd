class_name Paddle
extends Throwable
## Hits the ball that its holder sees, by setting the ball's velocity. The stroke is assisted: the
## blade's angle gives the direction, the swing gives the pace, and the length is always right.

signal returned

const BLADE := Vector3(0.0, 0.13, 0.0)
const HIT_METERS := 0.14
## How far behind the net the ball lands, and how much of the blade's angle it follows.
const LENGTH_METERS := 0.8
const STEERING := 0.5
## The time until the ball lands, without a swing and with a full one.
const SLOW_SEC := 0.55
const FAST_SEC := 0.36
const FULL_SWING_METERS_PER_SEC := 4.0
## Where [method guide] holds the blade relative to the eyes, and how far and fast it reaches out.
const READY := Vector3(0.15, -0.38, -0.42)
const REACH_METERS := 0.5
const REACH_METERS_PER_SEC := 5.0
## The greatest distance from the net for a serve.
const SERVE_METERS := 3.5

@export var color := Color.WHITE

## The blade's position relative to the table.
var _blade := Vector3.ZERO
var _reach := Vector3.ZERO

@onready var _table: TableTennis = get_parent()


func _ready() -> void:
	super()
	(($Blade as MeshInstance3D).material_override as StandardMaterial3D).albedo_color = color


func _physics_process(delta: float) -> void:
	var before := _blade
	_blade = transform * BLADE
	if not grab.is_held_locally():
		return
	var path := _table.ball_path()
	if _is_coming(path) and path.distance_to(_blade, delta) < HIT_METERS:
		_strike(absf(_blade.x - before.x) / delta)
		returned.emit()


func can_serve() -> bool:
	var is_flying := _table.is_in_play and _table.ball.linear_velocity.length() > 0.5
	return not is_flying and _blade.length() < SERVE_METERS


## Plays the ball from the blade.
func serve() -> void:
	if not can_serve():
		return
	_table.synced_ball.request_ownership()
	_table.ball.position = _blade
	_table.synced_ball.teleport()
	_strike(0.0)
	_table.synced_ball.release_ownership()


## Moves the hand of a player without a controller toward the ball. Call it in every frame.
func guide(hand: Node3D, eyes: Node3D, delta: float) -> void:
	var facing := Basis(Vector3.UP, eyes.global_rotation.y)
	var rest := _table.to_local(eyes.global_position + facing * READY)
	var path := _table.ball_path()
	var goal := Vector3.ZERO
	if _is_coming(path) and path.seconds_to(rest.x) > 0.0:
		goal = (path.after(path.seconds_to(rest.x)).position - rest).limit_length(REACH_METERS)
	_reach = _reach.move_toward(goal, REACH_METERS_PER_SEC * delta)
	hand.global_transform = Transform3D(facing, _table.to_global(rest + _reach) - BLADE) * in_hand.affine_inverse()


func _is_coming(path: BallPath) -> bool:
	return path.velocity.x * signf(_blade.x) > 0.5


## [param swing] is in meters per second.
func _strike(swing: float) -> void:
	var from := _table.ball.position
	var spot := Vector3(-signf(_blade.x) * LENGTH_METERS, BallPath.HEIGHT, 0.0)
	var slope := basis.z.z * signf(basis.z.x) / maxf(absf(basis.z.x), 0.5)
	spot.z = (from.z + slope * (spot.x - from.x)) * STEERING
	var seconds := lerpf(SLOW_SEC, FAST_SEC, minf(swing / FULL_SWING_METERS_PER_SEC, 1.0))
	_table.ball.linear_velocity = _table.global_basis * BallPath.launch(spot - from, seconds, _table.ball.linear_damp)
	Sounds.play(&"click", global_position)
