class_name TableTennis
extends Node3D
## Keeps the score. The ball is a RigidBody3D with a SyncedNode and no script. Its confirmed signals
## are the same in every game, so all games award the same points.

## [param side] is 0 for red, at -X, and 1 for blue.
signal point_won(side: int)

const NONE := -1
const WINNING_POINTS := 11

## The points of both sides. The host writes them, so that players who join later see them too.
var score := Vector2i.ZERO:
	set(value):
		score = value
		for label: Label3D in $Board.get_children():
			label.text = "Red %d : %d Blue" % [score.x, score.y]
## Whether the ball was touched, and the point is not decided yet.
var is_in_play := false

## The side on which the ball has bounced last. It loses unless the next bounce is on the other.
var _due := NONE

@onready var ball: RigidBody3D = $Ball
@onready var synced_ball: SyncedNode = $Ball/SyncedNode
@onready var paddles: Array[Paddle] = [$RedPaddle, $BluePaddle]
@onready var _halves: Array[Node] = [$RedHalf, $BlueHalf]


func _ready() -> void:
	synced_ball.contact_confirmed.connect(_on_contact)


func ball_path() -> BallPath:
	return BallPath.new(ball.position, ball.linear_velocity * global_basis)


func _on_contact(contact: Dictionary) -> void:
	if contact.kind == "touch":
		is_in_play = true
	elif contact.kind == "hit" and contact.other_player_id == 0:
		_on_hit(contact.other_collider)


func _on_hit(collider: Node) -> void:
	if not is_in_play or collider == $Net:
		return
	var side := _halves.find(collider)
	if side != NONE and side != _due:
		_due = side
		return
	if _due != NONE:
		_award(1 - _due)
	is_in_play = false
	_due = NONE


func _award(side: int) -> void:
	point_won.emit(side)
	Sounds.play(&"turn", ($Board as Node3D).global_position)
	if SyncedSession.is_host():
		var is_over := maxi(score.x, score.y) >= WINNING_POINTS and absi(score.x - score.y) >= 2
		score = (Vector2i.ZERO if is_over else score) + Vector2i(1 - side, side)
