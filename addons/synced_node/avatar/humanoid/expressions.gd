extends RefCounted
## Finds the blend shapes with which a model blinks, speaks and looks around.

## The names in Unified Expressions, ARKit, VRM, VRoid, VRChat and MMD, the preferred one first.
const NAMES := {
	XRFaceTracker.FT_JAW_OPEN: ["jawopen", "jawdrop", "mouthopen", "visemeaa", "vaa", "aa", "mtha", "a", "あ"],
	XRFaceTracker.FT_EYE_CLOSED_LEFT: ["eyeclosedleft", "eyeblinkleft", "eyeblinkl", "eyesclosedl", "blinkleft", "blinkl", "eyeclosel"],
	XRFaceTracker.FT_EYE_CLOSED_RIGHT: ["eyeclosedright", "eyeblinkright", "eyeblinkr", "eyesclosedr", "blinkright", "blinkr", "eyecloser"],
	XRFaceTracker.FT_EYE_CLOSED: ["eyeclosed", "eyesclosed", "eyeblink", "blink", "eyeclose", "まばたき"],
	XRFaceTracker.FT_EYE_LOOK_IN_LEFT: ["eyelookinleft"],
	XRFaceTracker.FT_EYE_LOOK_IN_RIGHT: ["eyelookinright"],
	XRFaceTracker.FT_EYE_LOOK_OUT_LEFT: ["eyelookoutleft"],
	XRFaceTracker.FT_EYE_LOOK_OUT_RIGHT: ["eyelookoutright"],
	XRFaceTracker.FT_EYE_LOOK_UP_LEFT: ["eyelookupleft"],
	XRFaceTracker.FT_EYE_LOOK_UP_RIGHT: ["eyelookupright"],
	XRFaceTracker.FT_EYE_LOOK_DOWN_LEFT: ["eyelookdownleft"],
	XRFaceTracker.FT_EYE_LOOK_DOWN_RIGHT: ["eyelookdownright"],
}


## Returns a list of [code][mesh, blend shape, full weight][/code] for each entry of [XRFaceTracker]
## that the model can show.
static func find(root: Node) -> Dictionary:
	var named := {}
	for mesh: MeshInstance3D in root.find_children("*", "MeshInstance3D", true, false):
		for index in mesh.get_blend_shape_count():
			named.get_or_add(_plain(mesh.mesh.get_blend_shape_name(index)), []).append([mesh, index, 1.0])
	# The VRM importer stores expressions as animations.
	for player: AnimationPlayer in root.find_children("*", "AnimationPlayer", true, false):
		for name in player.get_animation_list():
			if NAMES.values().any(func(names: Array) -> bool: return _plain(name) in names):
				named.merge({_plain(name): _find_animated(player, player.get_animation(name))})
	var found := {}
	for entry: int in NAMES:
		for name: String in NAMES[entry]:
			if named.get(name):
				found.get_or_add(entry, named[name])
	if XRFaceTracker.FT_EYE_CLOSED_LEFT in found:
		found.erase(XRFaceTracker.FT_EYE_CLOSED)
	return found


static func _find_animated(player: AnimationPlayer, animation: Animation) -> Array:
	var shapes := []
	for track in animation.get_track_count():
		var path := NodePath("%s/%s" % [player.root_node, animation.track_get_path(track)])
		var mesh := player.get_node_or_null(path) as MeshInstance3D
		var index := mesh.find_blend_shape_by_name(path.get_concatenated_subnames().trim_prefix("blend_shapes/")) if mesh != null else -1
		var weights := range(animation.track_get_key_count(track))
		if index >= 0 and weights:
			shapes.append([mesh, index, weights.map(func(key: int) -> float: return animation.track_get_key_value(track, key)).max()])
	return shapes


## Drops prefixes such as "blendShape1.", "vrc." and "Fcl_", but not the name before ".L".
static func _plain(name: String) -> String:
	name = name.to_lower().get_file().split("fcl_")[-1]
	return (name.get_extension() if name.get_extension().length() > 1 else name).remove_chars("_-. ")
