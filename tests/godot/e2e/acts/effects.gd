class_name Effects
extends Node3D
## An animation, particles and a sound that end by themselves. The animation also hides a lamp.

## How many times the animation has started on this machine.
var starts := 0

var animation := AnimationPlayer.new()
var particles := CPUParticles3D.new()
var sound := AudioStreamPlayer.new()
var lamp := Node3D.new()


func _init(write_access: int) -> void:
	var swing := Animation.new()
	swing.length = 0.3
	swing.add_track(Animation.TYPE_VALUE)
	swing.value_track_set_update_mode(0, Animation.UPDATE_DISCRETE)
	swing.track_set_path(0, "Lamp:visible")
	swing.track_insert_key(0, 0.0, true)
	swing.track_insert_key(0, 0.2, false)
	var library := AnimationLibrary.new()
	library.add_animation("swing", swing)
	animation.add_animation_library("", library)
	animation.animation_started.connect(func(_name: StringName) -> void: starts += 1)
	particles.emitting = false
	particles.one_shot = true
	particles.lifetime = 0.2
	var silence := PackedByteArray()
	silence.resize(8_000)
	sound.stream = AudioStreamWAV.new()
	sound.stream.data = silence
	var synced := SyncedNode.new()
	synced.write_access = write_access
	synced.confirmed_properties = ["Animation:current_animation", "Particles:emitting", "Sound:playing"]
	if write_access == SyncedNode.ACCESS_OWNER:
		synced.confirmed_properties = synced.confirmed_properties + PackedStringArray(["Lamp:visible"])
	var children := {Animation = animation, Particles = particles, Sound = sound, Lamp = lamp, SyncedNode = synced}
	for child_name: String in children:
		children[child_name].name = child_name
		add_child(children[child_name])


func start() -> void:
	animation.play("swing")
	particles.emitting = true
	sound.play()


func has_ended() -> bool:
	return not (animation.is_playing() or particles.emitting or sound.playing)
