extends Node
## The autoload [code]Sounds[/code]. Sounds are not synced: each game plays what it sees happen.

const PLAYING_MAX := 24
## The longest wait for the audio thread to drop the stopped sounds.
const SILENCE_MSEC := 3000

var _streams: Dictionary[StringName, AudioStream] = {
	wood = Synth.new(0.16).tone(190, 0.16, 0.6).tone(430, 0.09, 0.4).tone(910, 0.05, 0.2).noise(2500, 0.03, 0.6).to_stream(),
	rubber = Synth.new(0.22).tone(140, 0.22, 0.9, 0.0, 0.5).noise(700, 0.04, 0.6).to_stream(),
	clay = Synth.new(0.2).tone(1850, 0.2, 0.3).tone(3100, 0.12, 0.2).noise(4000, 0.015, 0.4).to_stream(),
	steel = Synth.new(0.9).tone(1320, 0.9, 0.25).tone(2210, 0.7, 0.2).tone(3570, 0.5, 0.12).noise(6000, 0.1, 0.2).to_stream(),
	grab = Synth.new(0.1).tone(320, 0.1, 0.4, 0.0, 1.8).noise(1200, 0.04, 0.3).to_stream(),
	whoosh = Synth.new(0.3).noise(900, 0.3, 0.8, 0.35).to_stream(),
	click = Synth.new(0.06).tone(880, 0.06, 0.3).noise(5000, 0.01, 0.3).to_stream(),
	card = Synth.new(0.14).noise(6000, 0.1, 0.3, 0.7).noise(1500, 0.04, 0.7, 0.02, 0.09).to_stream(),
	turn = Synth.new(0.6).tone(659, 0.4, 0.25).tone(988, 0.45, 0.25, 0.1).to_stream(),
	win = Synth.new(1.5).tone(523, 0.6, 0.3).tone(659, 0.6, 0.3, 0.12).tone(784, 0.6, 0.3, 0.24).tone(1047, 1.0, 0.35, 0.36).to_stream(),
	portal = Synth.new(1.4).noise(600, 1.4, 1.0, 0.25).tone(196, 1.3, 0.4, 0.0, 4.0).tone(294, 1.3, 0.3, 0.0, 4.0).to_stream(),
	wind = Synth.new(4.0).noise(220, 4.0, 1.2, 0.5).to_stream(),
	bird = Synth.new(0.5).tone(2600, 0.14, 0.3, 0.0, 1.6).tone(2800, 0.14, 0.3, 0.13, 1.5).tone(3900, 0.2, 0.25, 0.27, 0.6).to_stream(),
}
var _is_silenced := false


func _ready() -> void:
	get_tree().auto_accept_quit = false


func _notification(what: int) -> void:
	if what == NOTIFICATION_WM_CLOSE_REQUEST:
		await silence()
		get_tree().quit()


## Await this before quitting. Godot reports a sound that is still playing as a leak.
func silence() -> void:
	_is_silenced = true
	var playbacks: Array[WeakRef] = []
	for speaker: AudioStreamPlayer3D in get_children():
		if speaker.has_stream_playback():
			playbacks.append(weakref(speaker.get_stream_playback()))
		speaker.stop()
	var end_msec := Time.get_ticks_msec() + SILENCE_MSEC
	while Time.get_ticks_msec() < end_msec and playbacks.any(func(playback: WeakRef) -> bool: return playback.get_ref() != null):
		await get_tree().process_frame


func play(sound: StringName, at: Vector3, volume := 1.0) -> void:
	if _is_silenced or get_child_count() >= PLAYING_MAX:
		return
	var speaker := AudioStreamPlayer3D.new()
	speaker.stream = _streams[sound]
	speaker.position = at
	speaker.volume_linear = volume
	speaker.unit_size = 3.0
	speaker.max_db = -3.0
	speaker.pitch_scale = randf_range(0.92, 1.08)
	speaker.autoplay = true
	speaker.finished.connect(speaker.queue_free)
	add_child(speaker)
