@tool
extends Node3D
## A humanoid model that follows a head and two hands. Its origin is on the floor of the play area.
##
## Each avatar has one. It needs no session, so it can also show a preview of a model.
## See [code]docs/customizing_avatars.md[/code].
## Within 5 m of the camera, the body is posed in every frame, and less often farther away or in a
## crowd. The model's [SkeletonModifier3D] nodes run only then. The spring bones of a VRM model are
## moved by a [SpringBoneSimulator3D] below the skeleton.

## Emitted when a model has been instantiated, and [member skeleton] is a new node.
signal model_changed

const _BoneFinder := preload("bone_finder.gd")
const _Expressions := preload("expressions.gd")
const _FirstPerson := preload("first_person.gd")
const _Retargeting := preload("retargeting.gd")
const _SecondaryMotion := preload("secondary_motion.gd")
const _DEFAULT_MODEL := preload("../default_model.scn")
const _SEARCH_INTERVAL := 0.25
## A lighter rigid body below the player is a prop and not a vehicle, in kilograms.
const _VEHICLE_MASS_MIN := 30.0

## A scene with a humanoid skeleton. If it is [code]null[/code] or lacks a required bone, the default
## model is shown.
var model: PackedScene:
	set(value):
		if value != model:
			model = value
			if is_node_ready() and is_inside_tree():
				_build()
			elif is_node_ready():
				request_ready()
## The node between the eyes, which looks along -Z. Nothing moves without it.
var head: Node3D:
	set(value):
		head = value
		_configure()
## The node at the left controller's grip pose. Without it, the arm hangs down.
var left_hand: Node3D:
	set(value):
		left_hand = value
		_configure()
## The node at the right controller's grip pose. Without it, the arm hangs down.
var right_hand: Node3D:
	set(value):
		right_hand = value
		_configure()
## A node that places the hips, for example on a seat. It faces -Z. Without it, the hips follow the
## player's tracker, or are estimated.
## It is not synced, so set it in every game.
var hips: Node3D:
	set(value):
		hips = value
		_configure()
## A node that places the left ankle, like [member hips].
var left_foot: Node3D:
	set(value):
		left_foot = value
		_configure()
## A node that places the right ankle, like [member hips].
var right_foot: Node3D:
	set(value):
		right_foot = value
		_configure()
## If [code]true[/code], the hands' nodes are wrists: +Y points to the fingers, and +Z out of the palm.
var hands_are_wrists := false:
	set(value):
		hands_are_wrists = value
		_configure()
## The player's [member XROrigin3D.world_scale].
var world_scale := 1.0:
	set(value):
		world_scale = value
		_configure()
## Hides the head, and whatever is attached to its bone, from a camera at [member head]. Other cameras,
## mirrors and shadows still show it.
var first_person := false:
	set(value):
		first_person = value
		_configure()
## If [code]false[/code], the arms end at the wrists.
var show_hands := true:
	set(value):
		show_hands = value
		_configure()
## The fingers and the face follow the [XRServer] trackers with this prefix and the names
## [code]/left_hand[/code], [code]/right_hand[/code] and [code]/face[/code].
var tracker_prefix := "":
	set(value):
		tracker_prefix = value
		_name_trackers()
## From [code]0[/code] to [code]1[/code]. A face tracker takes precedence.
var mouth_opening := 0.0:
	set(value):
		if value != mouth_opening and _poser != null:
			_poser.open_mouth(value)
		mouth_opening = value
## The color of the surfaces that have no material.
var color := Color.WHITE:
	set(value):
		color = value
		_paint.albedo_color = value
## The model's skeleton, with the bone names and axes of [SkeletonProfileHumanoid]. Read the solved
## pose with a [BoneAttachment3D], or during [signal Skeleton3D.skeleton_updated].
## Add the attachment again after [signal model_changed].
var skeleton: Skeleton3D

var _paint := StandardMaterial3D.new()
## The height of the model's top above its eyes.
var _crown := 0.0
## The height of the eyes at the size that the model's author chose.
var _eye_height := _Retargeting.EYE_HEIGHT
## The model's parent, which has the calibrated size.
var _stand: Node3D
## The extension's [code]SyncedPoser[/code].
var _poser: SkeletonModifier3D
var _first_person: _FirstPerson
var _faces: Array[XRFaceModifier3D] = []
## The weights that the author gave each mesh's blend shapes.
var _neutral: Dictionary[MeshInstance3D, Array] = {}
## The wrists of the player's XR Tools hands, which are not at the grip poses.
var _wrists := [null, null]
var _ray := PhysicsRayQueryParameters3D.new()


func _init() -> void:
	physics_interpolation_mode = PHYSICS_INTERPOLATION_MODE_OFF
	_paint.roughness = 0.8
	_paint.vertex_color_use_as_albedo = true
	_paint.vertex_color_is_srgb = true
	XRServer.tracker_added.connect(_on_tracker_added)
	XRServer.tracker_updated.connect(_on_tracker_added)
	XRServer.tracker_removed.connect(_on_tracker_removed)
	var timer := Timer.new()
	timer.process_callback = Timer.TIMER_PROCESS_PHYSICS
	timer.timeout.connect(_find_ground)
	timer.timeout.connect(_find_wrists)
	timer.timeout.connect(_hide_head)
	timer.wait_time = _SEARCH_INTERVAL
	timer.autostart = true
	add_child(timer, false, INTERNAL_MODE_BACK)


func _ready() -> void:
	_build()


## Returns why a model cannot be used, or an empty string.
static func _check(scene: PackedScene) -> String:
	var root := scene.instantiate() if scene.can_instantiate() else Node.new()
	var missing := _BoneFinder.new(root).get_missing()
	var label := scene.resource_path if scene.resource_path else String(root.name)
	root.free()
	if missing.is_empty():
		return ""
	return "The model \"%s\" has no usable humanoid skeleton, so the default avatar is shown. Missing bones: %s. Add or rename them, or assign a BoneMap in the import settings." % [label, ", ".join(missing)]


## Analyzes a model once, and warns if it is unusable. Returns null in that case.
static func _prepare(scene: PackedScene, user: Node) -> _Retargeting:
	if not scene.has_meta(&"_retargeting"):
		var root := scene.instantiate() if scene.can_instantiate() else Node.new()
		var finder := _BoneFinder.new(root)
		var is_usable := finder.get_missing().is_empty()
		# In an array, because null would remove the entry.
		scene.set_meta(&"_retargeting", [_Retargeting.new(root, finder) if is_usable else null])
		root.free()
		if not is_usable:
			push_warning("SyncedAvatar at %s: %s" % [user.get_path(), _check(scene)])
	return scene.get_meta(&"_retargeting")[0]


func _build() -> void:
	if _stand != null:
		remove_child(_stand)
		_stand.queue_free()
		_first_person = null
	var scene := model if model != null and _prepare(model, self) != null else _DEFAULT_MODEL
	var root: Node3D = scene.instantiate()
	var retargeting := _prepare(scene, self)
	skeleton = retargeting.apply(root)
	_crown = retargeting.crown
	_eye_height = retargeting.eye_height
	# Their tracks were made for the original bones.
	for mixer: AnimationMixer in root.find_children("*", "AnimationMixer", true, false):
		mixer.active = false
	var secondary_motion := _SecondaryMotion.new(root, skeleton, retargeting)
	_stand = Node3D.new()
	_stand.name = "Model"
	_stand.rotation.y = PI
	_stand.add_child(root)
	add_child(_stand)
	secondary_motion.start()
	if not _add_poser() and scene != _DEFAULT_MODEL:
		push_warning("SyncedAvatar at %s: The model \"%s\" does not stand upright, so the default avatar is shown. Export it in a T or an A pose." % [get_path(), scene.resource_path])
		scene.set_meta(&"_retargeting", [null])
		_build()
		return
	_dress(root)
	_configure()
	_name_trackers()
	model_changed.emit()
	# The handlers may have attached a hat.
	_hide_head.call_deferred()


## Returns false if the skeleton cannot be posed.
func _add_poser() -> bool:
	skeleton.modifier_callback_mode_process = Skeleton3D.MODIFIER_CALLBACK_MODE_PROCESS_MANUAL
	_poser = SyncedSpawner._create_poser()
	# Trackers also move while the game is paused.
	_poser.process_mode = PROCESS_MODE_ALWAYS
	skeleton.add_child(_poser, true)
	# Before the model's own modifiers, such as those for its hair.
	skeleton.move_child(_poser, 0)
	_poser.open_mouth(mouth_opening)
	return _poser.attach(self, _stand)


func _dress(root: Node) -> void:
	_faces.clear()
	_neutral.clear()
	for mesh: MeshInstance3D in root.find_children("*", "MeshInstance3D", true, false):
		for surface in mesh.get_surface_override_material_count():
			if mesh.get_active_material(surface) == null:
				mesh.set_surface_override_material(surface, _paint)
		if mesh.get_blend_shape_count() > 0:
			_neutral[mesh] = range(mesh.get_blend_shape_count()).map(mesh.get_blend_shape_value)
			_faces.append(XRFaceModifier3D.new())
			_faces[-1].target = ^".."
			mesh.add_child(_faces[-1], true)
	var expressions := _Expressions.find(root)
	for entry: int in expressions:
		for shape: Array in expressions[entry]:
			_poser.add_shape(entry, shape[0], shape[1], shape[2])


func _configure() -> void:
	if _poser != null:
		var has_wrists := _wrists.all(is_instance_valid)
		var hands := _wrists if has_wrists else [left_hand, right_hand]
		_poser.follow([head] + hands + [hips, left_foot, right_foot], hands_are_wrists or has_wrists, world_scale)
		_poser.show_hands(show_hands)
		_hide_head()


func _hide_head() -> void:
	if not is_inside_tree():
		return
	if first_person:
		if _first_person == null:
			_first_person = _FirstPerson.new()
			skeleton.add_child(_first_person, false, INTERNAL_MODE_BACK)
		_first_person.eyes = head if is_instance_valid(head) else null
		_first_person.search(_stand)
	elif _first_person != null:
		_first_person.restore()


func _name_trackers() -> void:
	if _poser != null:
		_find_trackers()
		for face in _faces:
			if is_instance_valid(face):
				face.face_tracker = tracker_prefix + "/face"


## The server still lists a tracker while it announces that it is [param removed].
func _find_trackers(removed := &"") -> void:
	var trackers: Array[XRTracker] = []
	for part: String in ["/left_hand", "/right_hand", "/face"]:
		trackers.append(XRServer.get_tracker(tracker_prefix + part) if tracker_prefix + part != removed else null)
	_poser.follow_trackers(trackers[0], trackers[1], trackers[2])


func _on_tracker_added(tracker: StringName, _type: int) -> void:
	if _poser != null and tracker.begins_with(tracker_prefix + "/"):
		_find_trackers()


func _on_tracker_removed(tracker: StringName, _type: int) -> void:
	if _poser != null and tracker.begins_with(tracker_prefix + "/"):
		_find_trackers(tracker)
	# XRFaceModifier3D would leave the last expression on the face.
	if tracker == tracker_prefix + "/face":
		for mesh: Variant in _neutral:
			for index: int in _neutral[mesh].size() if is_instance_valid(mesh) else 0:
				mesh.set_blend_shape_value(index, _neutral[mesh][index])


func _find_wrists() -> void:
	var group := "_wrist" + tracker_prefix
	var wrists := [get_tree().get_first_node_in_group(group + "/left_hand"), get_tree().get_first_node_in_group(group + "/right_hand")]
	# A freed node would equal null.
	if wrists.hash() != _wrists.hash():
		_wrists = wrists
		_configure()


# A player who rides a platform or a vehicle does not walk.
func _find_ground() -> void:
	if not is_instance_valid(head) or not head.is_inside_tree() or not is_visible_in_tree():
		return
	var below := to_local(head.global_position) * Vector3(1, 0, 1)
	_ray.from = to_global(below + Vector3.UP * 0.3 * world_scale)
	_ray.to = to_global(below + Vector3.DOWN * 0.5 * world_scale)
	var ground: Node3D
	if _ray.from.is_finite() and _ray.from != _ray.to:
		ground = get_world_3d().direct_space_state.intersect_ray(_ray).get("collider") as Node3D
	var avatar := get_parent_node_3d() if get_parent() == head.get_parent() else self
	var is_prop: bool = ground is CharacterBody3D or (ground is RigidBody3D and ground.mass < _VEHICLE_MASS_MIN)
	if avatar != null and (ground == null or is_prop or avatar.is_ancestor_of(ground)):
		ground = avatar.get_parent_node_3d()
	_poser.stand_on(ground)
