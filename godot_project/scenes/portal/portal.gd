class_name Portal
extends Node3D
## A ring that takes the player to a room that everyone on the server shares, and back again, with
## the objects in their hands. Both rooms run the same scene, so the player keeps their place.

const NIGHT_ROOM := "Winter Night"
const RADIUS := 1.2
## A head must be this far behind the ring, so that swaying inside it does not change rooms.
const DEPTH_METERS := 0.15
## A longer movement in one frame is a teleport, which passes through nothing.
const STEP_METERS_MAX := 1.0
const CLOSED := "The portal is closed.\nIt needs a dedicated server with the room %s." % NIGHT_ROOM
const NOT_SPAWNED := "This object belongs here.\nTake a sword or a ball."

@export var player: Player
@export var night: Night
@export var menu: Menu

## The room that the player came from.
var _home := "default"
var _side := 0.0
var _head_before := Vector3.ZERO

@onready var _sign: Label3D = $Sign
@onready var _surface: MeshInstance3D = $Surface


func _ready() -> void:
	SyncedSession.session_joined.connect(_on_session_joined.unbind(1))


func _process(_delta: float) -> void:
	var head := to_local(player.camera.global_position)
	if head.distance_to(_head_before) > STEP_METERS_MAX:
		_side = 0.0
	_head_before = head
	if absf(head.z) < DEPTH_METERS:
		return
	var has_passed := head.z * _side < 0.0 and absf(head.x) < RADIUS
	_side = signf(head.z)
	if has_passed and SyncedSession.is_joined() and not SyncedSession.is_changing_room():
		_cross()


func _on_session_joined() -> void:
	# Players can give their rooms any name, but only the operator's room is persistent.
	var room := SyncedSession.get_room_info()
	night.is_shown = room.get("name") == NIGHT_ROOM and room.get("persistent")
	if not night.is_shown:
		_home = SyncedSession.get_room_code() if SyncedSession.get_room_code() else "default"
	_surface.visible = not SyncedSession.is_hosting()
	(_surface.material_override as ShaderMaterial).set_shader_parameter(&"glow", Color("ff9a4d") if night.is_shown else Color("4d9aff"))
	_sign.text = "Closed" if SyncedSession.is_hosting() else "Back home" if night.is_shown else NIGHT_ROOM


func _cross() -> void:
	for thing: Throwable in get_tree().get_nodes_in_group(Throwable.GROUP):
		# Only a spawned scene can change rooms. The world's own objects have an owner node.
		if thing.grab.is_held_locally() and thing.owner != null:
			player.tell(NOT_SPAWNED)
			return
	var options := {password = menu.lobby.get_password()} if night.is_shown else {}
	# Held objects go along, and return to the same hand of the player's new avatar.
	if await SyncedSession.change_room(_home if night.is_shown else NIGHT_ROOM, [], options):
		Sounds.play(&"portal", player.camera.global_position)
	elif not night.is_shown and SyncedSession.get_error_code() in ["rooms_disabled", "room_not_found"]:
		player.tell(CLOSED)
	else:
		player.tell("The portal refuses: %s" % SyncedSession.get_error_code().capitalize())
