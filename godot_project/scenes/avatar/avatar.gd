class_name Avatar
extends Node3D
## A player's head and two hands, which follow that player's controllers on every machine. The
## avatar's origin is the origin of the player's play area.

signal bot_reported(bot_player_id: int)

const GROUP := &"avatars"
const NOTICE_SEC := 5.0
const TINTS: PackedColorArray = [
	Color("5fd7c5"), Color("f2a65a"), Color("9d8df1"), Color("f27d9b"), Color("8ccf6b"), Color("6fb7ff"), Color("f2d55a"),
]

var player_id := 0
var display_name := ""
## A bot's current activity, such as "playing" or "resting". Empty for human players.
var activity := ""
## If true, the trackers use generated motion. Set it only for the local avatar, before it enters
## the tree.
@export var is_synthetic := false:
	set(value):
		is_synthetic = value
		if value:
			_use_synthetic_trackers()

var _notice_timer: Tween

@onready var synced: SyncedNode = $SyncedNode
@onready var head: Node3D = $Head
@onready var left_hand: Hand = $LeftHand
@onready var right_hand: Hand = $RightHand
@onready var _head_shape: Node3D = $Head/Shape
@onready var _notice: Label3D = $Head/Notice


func _ready() -> void:
	add_to_group(GROUP)
	_paint(tint())
	($Head/Shape/NameTag as Label3D).text = display_name


func tint() -> Color:
	return tint_of(player_id)


static func tint_of(player: int) -> Color:
	return TINTS[player % TINTS.size()]


## The color of this player's strokes on the whiteboard.
func ink() -> Color:
	return tint().darkened(0.35)


## Hides the head, so that it does not block the local player's view.
func hide_head() -> void:
	_head_shape.hide()


func show_head() -> void:
	_head_shape.show()


## Shows a message in front of the eyes, on this machine only. A headset does not show the HUD.
func tell(text: String) -> void:
	_notice.text = text
	if _notice_timer != null:
		_notice_timer.kill()
	_notice_timer = create_tween()
	_notice_timer.tween_callback(_notice.set_text.bind("")).set_delay(NOTICE_SEC)


## Called on every machine when a bot has written its report.
@rpc("authority", "call_local", "reliable")
func report_written() -> void:
	bot_reported.emit(player_id)


func _paint(color: Color) -> void:
	var material := StandardMaterial3D.new()
	material.albedo_color = color
	material.roughness = 0.45
	material.rim_enabled = true
	material.rim = 0.4
	for part: MeshInstance3D in find_children("*", "MeshInstance3D", true, false):
		if part.is_in_group(&"tinted"):
			part.material_override = material


func _use_synthetic_trackers() -> void:
	for path: NodePath in [^"Head/SyncedNode", ^"LeftHand/SyncedNode", ^"RightHand/SyncedNode"]:
		(get_node(path) as SyncedNode).tracker_source = SyncedNode.SOURCE_SYNTHETIC
