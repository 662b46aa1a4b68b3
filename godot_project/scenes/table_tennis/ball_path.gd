class_name BallPath
extends RefCounted
## Foresees and aims the flight of a ball, in meters and seconds. The origin is on the floor below
## the net, and X runs along the table. The bots of scripts/bench use this script too.

const GRAVITY := Vector3(0.0, -9.8, 0.0)
const HALF_LENGTH := 1.37
## The height of the center of a ball that lies on the table.
const HEIGHT := 0.78
const BOUNCE := 0.88

var position: Vector3
var velocity: Vector3


func _init(from: Vector3, with_velocity: Vector3) -> void:
	position = from
	velocity = with_velocity


## Returns the velocity that carries a ball with the linear damping [param damp] along [param way].
static func launch(way: Vector3, seconds: float, damp := 0.0) -> Vector3:
	if damp == 0.0:
		return way / seconds - GRAVITY * seconds / 2.0
	var terminal := GRAVITY / damp
	return terminal + (way - terminal * seconds) * damp / (1.0 - exp(-damp * seconds))


func seconds_to(x: float) -> float:
	return (x - position.x) / velocity.x


## Returns the path after some time, without drag, and with one bounce at most.
func after(seconds: float) -> BallPath:
	var impact_speed := sqrt(velocity.y ** 2 - 2.0 * GRAVITY.y * maxf(position.y - HEIGHT, 0.0))
	var landing_sec := (velocity.y + impact_speed) / -GRAVITY.y
	var landed := _in_free_fall(landing_sec)
	if landing_sec >= seconds or absf(landed.position.x) > HALF_LENGTH:
		return _in_free_fall(seconds)
	landed.velocity.y *= -BOUNCE
	return landed._in_free_fall(seconds - landing_sec)


## Returns how near the ball comes to a point within a short time.
func distance_to(point: Vector3, seconds: float) -> float:
	return Geometry3D.get_closest_point_to_segment(point, position, position + velocity * seconds).distance_to(point)


func _in_free_fall(seconds: float) -> BallPath:
	return BallPath.new(position + (velocity + GRAVITY * seconds / 2.0) * seconds, velocity + GRAVITY * seconds)
