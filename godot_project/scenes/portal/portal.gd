class_name Portal
extends Node3D
## A ring that takes a player to the other room, with the objects in their hands. Both rooms run the
## same scene, so the player comes out at the same place.

const NIGHT_ROOM := "Winter Night"
const RADIUS := 1.2
## A head must be this far behind the ring, so that swaying inside it does not change rooms.
const DEPTH_METERS := 0.15
const NO_ROOMS := "The portal is closed.\nIt needs a dedicated server with rooms."
const NOT_SPAWNED := "This object belongs here.\nTake a sword, a ball or a new cup."

## The local player's avatar.
var avatar: Avatar:
	set(value):
		avatar = value
		avatar.tree_exiting.connect(_on_avatar_exiting)
		_side = 0.0
## The poses of the previous avatar and its head.
var exit_place: Transform3D
var exit_head: Transform3D

var _side := 0.0
var _last_rejection := ""

@onready var _sign: Label3D = $Sign
@onready var _surface: MeshInstance3D = $Surface
@onready var _camera: Camera3D = $Camera3D


static func is_night() -> bool:
	return SyncedSession.get_room_info().get("name") == NIGHT_ROOM


func _ready() -> void:
	SyncedSession.mutation_rejected.connect(func(_sequence: int, _code: String, message: String) -> void: _last_rejection = message)


## Shows where the portal leads, or why it is closed.
func show_destination(is_open: bool) -> void:
	_surface.visible = is_open
	(_surface.material_override as ShaderMaterial).set_shader_parameter(&"glow", Color("ff9a4d") if is_night() else Color("4d9aff"))
	_sign.text = "To the %s" % ("Summer Evening" if is_night() else NIGHT_ROOM) if is_open else NO_ROOMS


func _process(_delta: float) -> void:
	if SyncedSession.is_changing_room() or not is_instance_valid(avatar):
		return
	var head := to_local(avatar.head.global_position)
	if absf(head.z) < DEPTH_METERS:
		return
	var has_passed := head.z * _side < 0.0 and absf(head.x) < RADIUS
	_side = signf(head.z)
	if has_passed:
		_cross()


func _cross() -> void:
	var luggage: Array[SyncedNode] = []
	for hand: Hand in [avatar.left_hand, avatar.right_hand]:
		if not hand.is_holding():
			continue
		if not hand.held().is_spawned:
			avatar.tell(NOT_SPAWNED)
			return
		luggage.append(hand.held().synced)
	# On arrival, each SyncedGrab returns to the same hand of the player's new avatar.
	if not await SyncedSession.change_room("default" if is_night() else NIGHT_ROOM, luggage) and is_instance_valid(avatar):
		avatar.tell(NO_ROOMS if SyncedSession.get_fault() == "rooms_disabled" else "The portal refuses: %s" % _last_rejection)


## An avatar ends with its room's session. The camera holds the view until there is a new one.
func _on_avatar_exiting() -> void:
	exit_place = avatar.transform
	exit_head = avatar.head.transform
	if SyncedSession.is_changing_room() and _camera.is_inside_tree():
		_camera.global_transform = exit_place * exit_head
		_camera.make_current()
