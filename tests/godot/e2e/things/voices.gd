extends Node3D
## Players with voices, and tools for measuring them.

## The block that the engine mixes at once.
const MIX_FRAMES := 512
## More than the frames that sound needs around a head.
const EAR_LAG_MAX := 50

## The arguments of each `speaking_changed` signal of another player's voice.
var heard: Array[bool] = []
## The code of each `microphone_failed` signal, and an empty string for each recovery.
var faults: Array[String] = []
## The milliseconds and the decibels by which the left ear has led in [method compare_ears].
var left_ear_lead: Array[float] = []

var _loop: AudioStreamGeneratorPlayback
var _loop_capacity := 0


func _ready() -> void:
	child_entered_tree.connect(_on_child_entered_tree)


func _process(_delta: float) -> void:
	if _loop == null:
		return
	var samples := AudioServer.get_input_frames(AudioServer.get_input_frames_available())
	# Without a cap, each hitch would add to the delay for good, which would flatter the comparison.
	var queued := _loop_capacity - _loop.get_frames_available()
	if queued <= MIX_FRAMES + AudioServer.get_input_mix_rate() / Engine.max_fps:
		_loop.push_buffer(samples)


func enable_input() -> void:
	ProjectSettings.set_setting("audio/driver/enable_input", true)


func add_voice() -> SyncedVoice:
	return ($SyncedSpawner as SyncedSpawner).spawn("res://things/talker.tscn").get_node("SyncedVoice")


## The newest voice of a player, or null.
func voice(player_id := SyncedSession.get_player_id()) -> SyncedVoice:
	return voices().filter(func(it: SyncedVoice) -> bool: return _synced(it).get_owner_id() == player_id).pop_back()


func voices() -> Array[Node]:
	return find_children("*", "SyncedVoice", true, false)


func speakers() -> int:
	return voices().filter(func(it: SyncedVoice) -> bool: return it.is_speaking()).size()


## Whether the loudspeakers play anything.
func is_audible() -> bool:
	return AudioServer.get_bus_peak_volume_left_db(0, 0) > -40.0


## Listens to a player from an offset, until half a second of speech has been heard.
func compare_ears(player_id: int, offset: Vector3, yaw: float) -> void:
	var camera := Camera3D.new()
	add_child(camera)
	camera.global_transform = Transform3D(Basis(Vector3.UP, yaw), voice(player_id).global_position + offset)
	camera.make_current()
	await get_tree().create_timer(0.5).timeout
	var capture := AudioEffectCapture.new()
	AudioServer.add_bus_effect(0, capture)
	var sound := PackedVector2Array()
	while sound.size() < AudioServer.get_mix_rate() / 2:
		await get_tree().process_frame
		var part := capture.get_buffer(capture.get_frames_available())
		if is_audible():
			sound.append_array(part)
	AudioServer.remove_bus_effect(0, 0)
	var similarities: Array[float] = []
	var energies := Vector2.ZERO
	similarities.resize(2 * EAR_LAG_MAX)
	for index in range(EAR_LAG_MAX, sound.size() - EAR_LAG_MAX, 5):
		energies += sound[index] * sound[index]
		for lag in similarities.size():
			similarities[lag] += sound[index].x * sound[index + lag - EAR_LAG_MAX].y
	var frames := similarities.find(similarities.max()) - EAR_LAG_MAX
	left_ear_lead = [1000.0 * frames / AudioServer.get_mix_rate(), linear_to_db(sqrt(energies.x / energies.y))]


## Plays the microphone without a codec or a network, as quickly as a script can.
func loop_microphone() -> void:
	var generator := AudioStreamGenerator.new()
	generator.mix_rate_mode = AudioStreamGenerator.MIX_RATE_INPUT
	var player := AudioStreamPlayer.new()
	player.stream = generator
	add_child(player)
	player.play()
	AudioServer.set_input_device_active(true)
	_loop = player.get_stream_playback()
	_loop_capacity = _loop.get_frames_available()


## Leaves, and waits for the fade-out, since Godot leaks a playback that is still mixed at the exit.
func leave() -> void:
	var players := find_children("*", "AudioStreamPlayer3D", true, false) + find_children("*", "AudioStreamPlayer", true, false)
	var playing := players.filter(func(it: Node) -> bool: return it.has_stream_playback())
	var playbacks := playing.map(func(it: Node) -> WeakRef: return weakref(it.get_stream_playback()))
	SyncedSession.leave()
	while SyncedSession.is_joined() or playbacks.any(func(it: WeakRef) -> bool: return it.get_ref() != null):
		await get_tree().process_frame


## The extension's time in each of the next frames, in milliseconds.
func frame_times(frames: int) -> Array[float]:
	var times: Array[float] = []
	for frame in frames + 1:
		await get_tree().process_frame
		times.append(1000.0 * Performance.get_custom_monitor(&"synced_node/frame_time"))
	return times.slice(1)


func _synced(of: SyncedVoice) -> SyncedNode:
	return of.get_node("../SyncedNode")


func _on_child_entered_tree(child: Node) -> void:
	var added: SyncedVoice = child.get_node_or_null("SyncedVoice")
	if added != null:
		added.speaking_changed.connect(func(is_speaking: bool) -> void:
			if not _synced(added).is_owner():
				heard.append(is_speaking))
		added.microphone_failed.connect(func(code: String, _message: String) -> void: faults.append(code))
		added.microphone_recovered.connect(func() -> void: faults.append(""))
