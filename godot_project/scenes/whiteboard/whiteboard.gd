class_name Whiteboard
extends Node3D
## A whiteboard that all players draw on. All strokes are stored in one confirmed property, so late
## joiners see them too.
##
## Two players may finish a stroke at the same time. Each sends a transaction that appends a stroke
## only if the property's version is unchanged. One of the transactions is rejected and retried on
## top of the other, so no stroke is lost.

const GROUP := &"whiteboards"
const SIZE_METERS := Vector2(1.9, 1.05)
## These limits keep the property far below the maximum size of a replicated value.
const STROKES_MAX := 24
const POINTS_MAX := 40

## Each stroke is [code][color, points][/code]. Points range from (0, 0) at the top left to (1, 1).
var strokes: Array = []:
	set(value):
		strokes = value
		_redraw()

@onready var synced: SyncedNode = $SyncedNode
@onready var _canvas: StrokeCanvas = $SubViewport/StrokeCanvas

var _waiting: Array = []
var _proposal := 0


func _ready() -> void:
	add_to_group(GROUP)
	SyncedSession.mutation_confirmed.connect(_on_mutation_confirmed)
	SyncedSession.mutation_rejected.connect(_on_mutation_rejected)
	_redraw()


## Adds a finished stroke, and shows it immediately.
func add_stroke(color: Color, points: PackedVector2Array) -> void:
	_waiting.append([color, _thinned(points)])
	_redraw()
	_propose()


## Shows a stroke that is still being drawn, on this machine only.
func preview(color: Color, points: PackedVector2Array) -> void:
	_canvas.show_strokes(strokes + _waiting + [[color, points]])


func is_settled() -> bool:
	return _waiting.is_empty()


## Returns where a ray hits the board, from (0, 0) to (1, 1), or Vector2.INF if it misses.
func board_point(from: Vector3, direction: Vector3) -> Vector2:
	var hit: Variant = Plane(global_basis.z, global_position).intersects_ray(from, direction)
	if hit == null:
		return Vector2.INF
	var local := to_local(hit)
	var point := Vector2(local.x, -local.y) / SIZE_METERS + Vector2(0.5, 0.5)
	return point if Rect2(0, 0, 1, 1).has_point(point) else Vector2.INF


func world_point(point: Vector2) -> Vector3:
	var local := (point - Vector2(0.5, 0.5)) * SIZE_METERS
	return to_global(Vector3(local.x, -local.y, 0.0))


func _propose() -> void:
	if _proposal != 0 or _waiting.is_empty() or not SyncedSession.is_joined():
		return
	var drawn := (strokes + [_waiting[0]]).slice(-STROKES_MAX)
	_proposal = SyncedTransaction.new() \
			.require_version(synced, "strokes", synced.get_property_version("strokes")) \
			.set_property(synced, "strokes", drawn) \
			.commit()


func _on_mutation_confirmed(sequence: int) -> void:
	if sequence == _proposal and _proposal != 0:
		_proposal = 0
		_waiting.pop_front()
		_redraw()
		_propose()


func _on_mutation_rejected(sequence: int, code: String, _message: String) -> void:
	if sequence != _proposal or _proposal == 0:
		return
	_proposal = 0
	if code == "guard_failed":
		_propose()
	else:
		_waiting.clear()
		_redraw()


func _redraw() -> void:
	if is_node_ready():
		_canvas.show_strokes(strokes + _waiting)


func _thinned(points: PackedVector2Array) -> PackedVector2Array:
	if points.size() <= POINTS_MAX:
		return points
	var kept := PackedVector2Array()
	for place in POINTS_MAX:
		kept.append(points[roundi(float(place) * (points.size() - 1) / (POINTS_MAX - 1))])
	return kept
