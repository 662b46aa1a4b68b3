extends Node3D
## The scene of a party game for four, in which the addon's time per frame is measured. This device
## moves all of it, so the time for receiving other players is not included.

const Humanoid := preload("../avatar/humanoid/humanoid.gd")
const Report := preload("report.gd")

const PLAYERS := 4
const PROPS := 200
const RESTING_BODIES := 100
const MOVING_BODIES := 10
## The share of a frame that the addon may take on average.
const BUDGET_SHARE_MAX := 0.1
const PARTS: Array[Vector3] = [Vector3(0, 1.6, 0), Vector3(-0.25, 1.2, -0.3), Vector3(0.25, 1.2, -0.3)]

var _parts: Array[Node3D] = []
var _balls: Array[RigidBody3D] = []
var _seconds := 0.0
var _before: Dictionary
var _began_at_frame := 0


class Prop extends Node3D:
	var count := 0
	var is_open := false
	var label := "closed"


func _ready() -> void:
	add_child(_with_shape(StaticBody3D.new(), WorldBoundaryShape3D.new()))
	for index in PLAYERS:
		_add_player(index)
	for index in PROPS:
		_add_synced(self, Prop.new(), [], ["count", "is_open", "label"])
	var sphere := SphereShape3D.new()
	sphere.radius = 0.1
	for index in RESTING_BODIES + MOVING_BODIES:
		var ball := _with_shape(RigidBody3D.new(), sphere) as RigidBody3D
		ball.position = Vector3(index * 0.3, 0.1, 5.0)
		_add_synced(self, ball, ["transform"], [])
		if index < MOVING_BODIES:
			_balls.append(ball)


func _process(delta: float) -> void:
	_seconds += delta
	for index in _parts.size():
		var phase := TAU * _seconds + index
		_parts[index].position = PARTS[index % PARTS.size()] + Vector3(sin(phase), cos(phase), 0) * 0.05


func _physics_process(_delta: float) -> void:
	for ball in _balls:
		if ball.position.y < 0.15 and ball.linear_velocity.y < 0.5:
			ball.linear_velocity = Vector3.UP * 4.0


func begin() -> void:
	_before = SyncedSession.debug.get_stats().frame.parts
	_began_at_frame = Engine.get_process_frames()


func judge(report: Report, budget_usec: float) -> void:
	var stats: Dictionary = SyncedSession.debug.get_stats().frame
	var frames := maxi(Engine.get_process_frames() - _began_at_frame, 1)
	var total := 0.0
	report.add_section("Party (%d humanoids and %d synced nodes, mean per frame)" % [PLAYERS, stats.nodes])
	for part: String in stats.parts:
		var usec: float = float(stats.parts[part] - _before[part]) / frames
		total += usec
		report.add_figure("Time for " + part, "%.3f ms" % (usec / 1e3))
	var result := "%.2f ms of a frame's %.1f ms (mean)" % [total / 1e3, budget_usec / 1e3]
	if total <= BUDGET_SHARE_MAX * budget_usec:
		report.add(Report.PASS, "Party cost", result)
	else:
		report.add(Report.WARN, "Party cost", result,
				"The addon takes over a tenth of a frame. Try a release export, and see docs/limits.md for what each node costs.")


func _add_player(index: int) -> void:
	var place := Node3D.new()
	place.position = Vector3(index - (PLAYERS - 1) / 2.0, 0, -3)
	place.rotation.y = PI
	add_child(place, true)
	for part in PARTS:
		_parts.append(_add_synced(place, Node3D.new(), ["transform"], []))
	var humanoid := Humanoid.new()
	humanoid.head = _parts[-3]
	humanoid.left_hand = _parts[-2]
	humanoid.right_hand = _parts[-1]
	place.add_child(humanoid)


static func _add_synced(parent: Node, root: Node3D, live: PackedStringArray, confirmed: PackedStringArray) -> Node3D:
	var synced := SyncedNode.new()
	synced.live_properties = live
	synced.confirmed_properties = confirmed
	root.name = "Thing%d" % parent.get_child_count()
	root.add_child(synced, true)
	parent.add_child(root)
	return root


static func _with_shape(body: PhysicsBody3D, shape: Shape3D) -> PhysicsBody3D:
	var collider := CollisionShape3D.new()
	collider.shape = shape
	body.add_child(collider)
	return body
