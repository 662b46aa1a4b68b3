class_name Whiteboard
extends Node3D
## A whiteboard that all players draw on. All strokes are stored in one confirmed property, so late
## joiners see them too.
##
## Two players may finish a stroke at the same time. Each sends a transaction that appends a stroke
## only if the property's version is unchanged. One of the transactions is rejected and retried on
## top of the other, so no stroke is lost.

const SIZE_METERS := Vector2(1.9, 1.05)
## These limits keep the property far below the maximum size of a replicated value.
const STROKES_MAX := 24
const POINTS_MAX := 40
const PEN_METERS := 3.0

## Each stroke is [code][color, points][/code]. Points range from (0, 0) at the top left to (1, 1).
var strokes: Array = []:
	set(value):
		strokes = value
		_redraw()

@onready var synced: SyncedNode = $SyncedNode
@onready var _canvas: StrokeCanvas = $SubViewport/StrokeCanvas

var _stroke := PackedVector2Array()
var _waiting: Array = []
var _proposal := 0


func _ready() -> void:
	SyncedSession.mutation_confirmed.connect(_on_mutation_confirmed)
	SyncedSession.mutation_rejected.connect(_on_mutation_rejected)
	_redraw()


## Call this in every frame. While [param is_down], the pen draws where its -Z axis meets the board.
## Other players see the stroke once it is finished.
func use_pen(pen: Transform3D, is_down: bool, color: Color) -> void:
	var point := _board_point(pen) if is_down else Vector2.INF
	if point != Vector2.INF and (_stroke.is_empty() or _stroke[-1].distance_to(point) > 0.004):
		_stroke.append(point)
		_canvas.show_strokes(strokes + _waiting + [[color, _stroke]])
	elif point == Vector2.INF and not _stroke.is_empty():
		_waiting.append([color, _thinned(_stroke)])
		_stroke = PackedVector2Array()
		_redraw()
		_propose()


func is_settled() -> bool:
	return _waiting.is_empty()


## Returns where the pen points, from (0, 0) to (1, 1), or Vector2.INF if it misses the board.
func _board_point(pen: Transform3D) -> Vector2:
	var hit: Variant = Plane(global_basis.z, global_position).intersects_segment(pen.origin, pen * (Vector3.FORWARD * PEN_METERS))
	if hit == null:
		return Vector2.INF
	var local := to_local(hit)
	var point := Vector2(local.x, -local.y) / SIZE_METERS + Vector2(0.5, 0.5)
	return point if Rect2(0, 0, 1, 1).has_point(point) else Vector2.INF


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
