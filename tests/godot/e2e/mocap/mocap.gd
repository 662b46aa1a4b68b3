extends Node3D
## Plays motion capture on humanoids, for tests/bench/src/mocap.
##
## Reads 0.json, 1.json and so on from the folder on the command line. Writes the global position of
## each bone in each frame to 0.3 and 0.6, for three and six trackers, as 32-bit floats.

const TRACKERS := [&"head", &"left_hand", &"right_hand", &"hips", &"left_foot", &"right_foot"]

var _trackers: Array[Node3D] = []
## The latest solved bones, by the number of trackers.
var _shown: Dictionary[int, PackedVector3Array] = {}


func _ready() -> void:
	for tracker in TRACKERS:
		_trackers.append(Node3D.new())
		add_child(_trackers[-1])
	var folder := OS.get_cmdline_user_args()[0]
	for file in DirAccess.get_files_at(folder):
		if file.get_extension() == "json":
			await get_tree().process_frame
			await _play(folder.path_join(file.get_basename()))
	get_tree().quit()


func _play(path: String) -> void:
	var clip: Dictionary = JSON.parse_string(FileAccess.get_file_as_string(path + ".json"))
	var model := _build_model(clip)
	var humanoids: Array[Node] = []
	var files: Dictionary[int, FileAccess] = {}
	_move_trackers(clip.frames[0])
	for points: int in [3, 6]:
		humanoids.append(_add_humanoid(model, points, clip.bones))
		files[points] = FileAccess.open("%s.%d" % [path, points], FileAccess.WRITE)
	for frame: Array in clip.frames:
		_move_trackers(frame)
		await get_tree().process_frame
		for points in files:
			files[points].store_buffer(_shown[points].to_byte_array())
	for file: FileAccess in files.values():
		file.close()
	for humanoid in humanoids:
		humanoid.free()


func _add_humanoid(model: PackedScene, points: int, bones: Array) -> Node:
	var humanoid := SyncedAvatar.Humanoid.new()
	humanoid.model = model
	humanoid.hands_are_wrists = true
	for index in points:
		humanoid.set(TRACKERS[index], _trackers[index])
	add_child(humanoid)
	var skeleton: Skeleton3D = humanoid.skeleton
	var indices := bones.map(func(bone: Array) -> int: return skeleton.find_bone(bone[0]))
	var read := func() -> void:
		var positions := PackedVector3Array()
		for index: int in indices:
			positions.append(skeleton.get_bone_global_pose(index).origin)
		_shown[points] = skeleton.global_transform * positions
	read.call()
	skeleton.skeleton_updated.connect(read)
	return humanoid


func _move_trackers(frame: Array) -> void:
	for index in frame.size():
		var turn: Array = frame[index][1]
		_trackers[index].position = _vector(frame[index][0])
		_trackers[index].quaternion = Quaternion(turn[0], turn[1], turn[2], turn[3]).normalized()


func _build_model(clip: Dictionary) -> PackedScene:
	var skeleton := Skeleton3D.new()
	_add_bone(skeleton, clip.bones[0][0], -1, _vector(clip.bones[0][2]))
	for bone: Array in clip.bones.slice(1):
		_add_bone(skeleton, bone[0], bone[1], _vector(bone[2]) - _vector(clip.bones[bone[1]][2]))
	_add_bone(skeleton, "LeftEye", skeleton.find_bone("Head"), _vector(clip.eyes) + Vector3.LEFT * 0.03)
	_add_bone(skeleton, "RightEye", skeleton.find_bone("Head"), _vector(clip.eyes) + Vector3.RIGHT * 0.03)
	skeleton.reset_bone_poses()
	var root := Node3D.new()
	root.add_child(skeleton, true)
	skeleton.owner = root
	var scene := PackedScene.new()
	scene.pack(root)
	root.free()
	return scene


## The clip's actor faces -Z, and a model faces +Z.
func _add_bone(skeleton: Skeleton3D, bone: String, parent: int, offset: Vector3) -> void:
	var index := skeleton.add_bone(bone)
	skeleton.set_bone_parent(index, parent)
	skeleton.set_bone_rest(index, Transform3D(Basis.IDENTITY, offset * Vector3(-1, 1, -1)))


func _vector(values: Array) -> Vector3:
	return Vector3(values[0], values[1], values[2])
