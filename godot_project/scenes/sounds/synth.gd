class_name Synth
extends RefCounted
## Synthesizes short sounds, so that the game needs no audio files.

const RATE := 22050

var _samples := PackedFloat32Array()


func _init(seconds: float) -> void:
	_samples.resize(int(seconds * RATE))


## Adds a sine wave that starts at [param start] and fades within [param seconds]. Its pitch is
## multiplied by [param bend] in that time.
func tone(hertz: float, seconds: float, volume: float, start := 0.0, bend := 1.0) -> Synth:
	var count := int(seconds * RATE)
	var phase := 0.0
	for i in count:
		var part := float(i) / count
		phase += TAU * hertz * lerpf(1.0, bend, part) / RATE
		_samples[int(start * RATE) + i] += sin(phase) * volume * minf(i / 40.0, 1.0) * pow(1.0 - part, 4.0)
	return self


## Adds noise below [param hertz], which is loudest after the share [param peak] of its length.
func noise(hertz: float, seconds: float, volume: float, peak := 0.02, start := 0.0) -> Synth:
	var count := int(seconds * RATE)
	var smoothing := 1.0 - exp(-TAU * hertz / RATE)
	var value := 0.0
	for i in count:
		var part := float(i) / count
		value = lerpf(value, randf_range(-1.0, 1.0), smoothing)
		_samples[int(start * RATE) + i] += value * volume * minf(part / peak, (1.0 - part) / (1.0 - peak)) ** 2.0
	return self


func to_stream() -> AudioStreamWAV:
	var data := PackedByteArray()
	data.resize(_samples.size() * 2)
	for i in _samples.size():
		data.encode_s16(i * 2, int(tanh(_samples[i]) * 32767.0))
	var stream := AudioStreamWAV.new()
	stream.format = AudioStreamWAV.FORMAT_16_BITS
	stream.mix_rate = RATE
	stream.data = data
	return stream
