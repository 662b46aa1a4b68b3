class_name Court
extends Node3D
## A ball between two bots, in the coordinates of [BallPath]. A side is the sign of X. This class
## plays offline, with both bots. Subclasses share the ball, and run one bot in each process.

enum Game {
	PADDLE, ## Table tennis in which the ball collides with the paddles.
	SPIN, ## Table tennis with scripted hits, drag, spin and a scripted Magnus force.
	CATCH,
}

## The returns and the throws in a point without a fault.
const RETURNS := 4
const THROWS := 3
## The distance of the hands from the middle.
const TABLE_BASELINE := 1.8
const CATCH_BASELINE := 2.5
const RADIUS := 0.02
const HALF := Vector3(BallPath.HALF_LENGTH, BallPath.HEIGHT - RADIUS, 1.525)
const PADDLE := Vector3(0.2, 0.2, 0.02)
## Without continuous collision detection, a ball must be nearest to the front after entering.
const BLOCK := Vector3(0.5, 0.5, 0.5)
const DRAG := 0.3
## The acceleration by spin, as a share of the cross product of both velocities.
const MAGNUS := 0.005

var game: Game
var own_side: int
var baseline: float
var ball := RigidBody3D.new()
var hands: Dictionary[int, Node3D] = {}
var halves: Dictionary[Node, int] = {}
## The side that serves, and the speed along the court in meters per second.
var server: int
var speed: float

var _bots: Dictionary[int, CourtBot] = {}
var _umpire: Umpire


func build(its_game: Game, side: int, layer: int) -> void:
	game = its_game
	own_side = side
	baseline = CATCH_BASELINE if game == Game.CATCH else TABLE_BASELINE
	_build_ball(layer)
	_add_box(self, StaticBody3D.new(), Vector3(200.0, 1.0, 200.0), Vector3.DOWN / 2.0).name = "Floor"
	for end: int in [-1, 1]:
		hands[end] = Node3D.new()
		hands[end].name = "Hand%d" % end
		hands[end].position = home(end)
		add_child(hands[end])
		if game != Game.CATCH:
			var half := _add_box(self, StaticBody3D.new(), HALF, HALF * Vector3(end, 1.0, 0.0) / 2.0)
			half.name = "Half%d" % end
			halves[half] = end
		if game == Game.PADDLE:
			var paddle := AnimatableBody3D.new()
			paddle.sync_to_physics = false
			var size := PADDLE if ball.continuous_cd else BLOCK
			_add_box(hands[end], paddle, size, Vector3.BACK * (RADIUS + size.z / 2.0)).name = "Paddle"
	share()


func _physics_process(delta: float) -> void:
	if _umpire == null:
		return
	if game == Game.SPIN:
		ball.apply_central_force(ball.angular_velocity.cross(ball.linear_velocity) * MAGNUS * ball.mass)
	_umpire.watch(path(), delta)
	for bot: CourtBot in _bots.values():
		bot.play(path(), _umpire.bounced_on, delta)


func home(side: int) -> Vector3:
	return Vector3(side * baseline, 1.3, 0.0)


func prepare(point: int, its_speed: float) -> void:
	server = 1 if point % 2 else -1
	speed = its_speed
	for side: int in sides():
		_bots[side] = CourtBot.new(self, side, point)
	if server in _bots:
		place(home(server) + Vector3.LEFT * server * 0.15)


func serve() -> void:
	_umpire = Umpire.new(self)
	if server in _bots:
		_bots[server].serve()


## Ends the point, and returns what this screen has shown.
func finish() -> Dictionary:
	var point := {
		system = system(),
		game = Game.find_key(game),
		speed = speed,
		possible = THROWS if game == Game.CATCH else RETURNS,
		counted = _bots[own_side].counted,
		good_flights = _umpire.good_flights,
		jump_m = _umpire.jump,
		past_hand_m = _umpire.past_hand,
	}
	_umpire = null
	return point


func system() -> String:
	return "offline"


## Returns the sides that this process plays.
func sides() -> Array:
	return [-1, 1]


## Adds the nodes that replicate the ball and the hands.
func share() -> void:
	pass


func has_hand() -> bool:
	return true


func path() -> BallPath:
	return BallPath.new(ball.position, Vector3.ZERO if ball.freeze else ball.linear_velocity)


## Keeps the ball at a position until the next [method strike].
func place(at: Vector3) -> void:
	ball.freeze = true
	ball.position = at


func hold() -> void:
	place(ball.position)


func is_held() -> bool:
	return ball.freeze


func strike(velocity: Vector3, spin: Vector3) -> void:
	ball.freeze = false
	ball.linear_velocity = velocity
	ball.angular_velocity = spin


func _build_ball(layer: int) -> void:
	var collider := CollisionShape3D.new()
	collider.shape = SphereShape3D.new()
	collider.shape.radius = RADIUS
	var material := PhysicsMaterial.new()
	material.friction = 0.0
	material.bounce = BallPath.BOUNCE
	ball.name = "Ball"
	ball.position = Vector3(0.0, RADIUS, 1.0)
	ball.collision_layer = layer
	ball.collision_mask = layer
	ball.physics_material_override = material
	# In Godot Physics, this slows a ball down before each impact.
	ball.continuous_cd = not OS.has_feature("godot_physics")
	if not ball.continuous_cd:
		# The default pushes the ball out of a paddle in one visible jump.
		collider.shape.custom_solver_bias = 0.1
	ball.linear_damp_mode = RigidBody3D.DAMP_MODE_REPLACE
	ball.linear_damp = DRAG if game == Game.SPIN else 0.0
	ball.add_child(collider)
	add_child(ball)


func _add_box(parent: Node, body: StaticBody3D, size: Vector3, at: Vector3) -> Node:
	var collider := CollisionShape3D.new()
	if ball.continuous_cd:
		collider.shape = BoxShape3D.new()
		collider.shape.size = size
	else:
		# Godot Physics deflects a sphere wrongly once its center is inside a BoxShape3D.
		var hull := ConvexPolygonShape3D.new()
		hull.points = range(8).map(func(corner: int) -> Vector3: return AABB(-size / 2.0, size).get_endpoint(corner))
		collider.shape = hull
	body.position = at
	body.collision_layer = ball.collision_layer
	body.collision_mask = 0
	body.add_child(collider)
	parent.add_child(body)
	return body
