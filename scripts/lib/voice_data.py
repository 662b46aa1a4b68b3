"""voice_data.py SOURCES FOLDER: converts weights.so and kemar.json, for scripts/build-voice-data."""
import ctypes, itertools, json, pathlib, struct, sys

import numpy
from numpy.fft import irfft, rfft, rfftfreq
from scipy.ndimage import uniform_filter1d
from scipy.signal import resample_poly

RATE, MEASURED_RATE, FFT = 48000, 44100, 2048
HERTZ = rfftfreq(FFT, 1 / RATE)
# These two numbers are those of rust/voice/src/binaural/hrtf.rs.
TAPS, UNIT = 128, 8192
# The sound's way from the loudspeaker, which is cut off, and the fade at the end of a response.
TRAVEL_SAMPLES, FADE_SAMPLES = 24, 24
# The measuring loudspeaker had no bass.
BASS_HZ = (200, 430)
THIRD_OCTAVES_HZ = numpy.geomspace(250, 8000, 16)
# Since version 0.2, RNNoise's output layers read three more layers, which get weights of zero.
OUTPUT_LAYERS = {b"dense_out_weights_float": 32, b"vad_dense_weights_float": 1}
OUTPUT_FEATURES = 4 * 384

class WeightArray(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("type", ctypes.c_int), ("size", ctypes.c_int), ("data", ctypes.c_void_p)]

def noise_model(library):
    """Yields the records of RNNoise's own file format."""
    arrays = ctypes.CDLL(library).arrays
    arrays.restype = ctypes.POINTER(WeightArray)
    for array in itertools.takewhile(lambda array: array.name, arrays()):
        data = ctypes.string_at(array.data, array.size)
        data = data.rjust(4 * OUTPUT_FEATURES * OUTPUT_LAYERS.get(array.name, 0), b"\0")
        padded = data + bytes(-len(data) % 64)
        yield struct.pack("<4s4i44s", b"DNNw", 0, array.type, len(data), len(padded), array.name) + padded

def measurements(file):
    """Returns the directions in Godot's axes, and the spectra of both ears."""
    variables = json.loads(file.read_text())["Variables"]
    azimuth, elevation, _ = numpy.radians(numpy.reshape(variables["SourcePosition"]["Values"], (-1, 3))).T
    level = numpy.cos(elevation)
    directions = numpy.stack([-numpy.sin(azimuth) * level, numpy.sin(elevation), -numpy.cos(azimuth) * level], 1)
    responses = numpy.reshape(variables["Data.IR"]["Values"], (len(directions), 2, -1))
    return directions, rfft(resample_poly(responses, RATE, MEASURED_RATE, axis=2), FFT)

def equalized(spectra):
    """Removes what all directions share, the loudspeaker and the ear canal, with minimum phase."""
    mean = numpy.sqrt(uniform_filter1d(numpy.mean(abs(spectra) ** 2, (0, 1)), 3))
    cepstrum = irfft(-numpy.log(numpy.maximum(mean, mean.max() / 100)))[: FFT // 2]
    cepstrum[1:] *= 2
    return spectra * numpy.exp(rfft(cepstrum, FFT))

def with_bass(spectra):
    """Continues the level and the delay of the lowest measured frequencies downward."""
    edge = numpy.searchsorted(HERTZ, BASS_HZ[1])
    phase = -(-numpy.angle(spectra[..., edge, None]) % (2 * numpy.pi))
    bass = abs(spectra[..., edge, None]) * numpy.exp(1j * phase * HERTZ / HERTZ[edge])
    return spectra + numpy.interp(HERTZ, BASS_HZ, (1, 0)) * (bass - spectra)

def shortened(spectra):
    responses = irfft(spectra)[..., TRAVEL_SAMPLES:][..., :TAPS]
    return responses * numpy.interp(range(TAPS), (TAPS - FADE_SAMPLES, TAPS), (1, 0))

def between_ears(spectra):
    """Returns the delay below 1.5 kHz in milliseconds, and the level in each band in decibels."""
    cross = spectra[:, 1] * spectra[:, 0].conj()
    lags = irfft(numpy.exp(1j * numpy.angle(cross)) * (HERTZ > BASS_HZ[0]) * (HERTZ < 1500)).argmax(1)
    bands = [(HERTZ > middle / 2 ** (1 / 6)) & (HERTZ < middle * 2 ** (1 / 6)) for middle in THIRD_OCTAVES_HZ]
    levels = 10 * numpy.log10(abs(spectra) ** 2 @ numpy.transpose(bands))
    return ((lags + FFT // 2) % FFT - FFT // 2) * 1000 / RATE, levels[:, 0] - levels[:, 1]

def head_responses(file):
    directions, measured = measurements(file)
    responses = shortened(with_bass(equalized(measured)))
    # The horizon was measured in steps of 5 degrees.
    around = numpy.flatnonzero(directions[:, 1] == 0)[::9]
    pairs = zip(between_ears(measured[around]), between_ears(rfft(responses[around], FFT)))
    delay, level = (abs(before - after).max() for before, after in pairs)
    print(f"At {len(around)} directions, the ears differ from the measured by {delay:.2f} ms and {level:.1f} dB.")
    if delay > 0.1 or level > 2:
        sys.exit("error: the responses are too inexact")
    return b"HRIR" + numpy.round(UNIT * numpy.hstack([directions, responses[:, 0]])).astype("<i2").tobytes()

if __name__ == "__main__":
    sources, folder = map(pathlib.Path, sys.argv[1:])
    (folder / "rnnoise.bin").write_bytes(b"".join(noise_model(sources / "weights.so")))
    (folder / "kemar.bin").write_bytes(head_responses(sources / "kemar.json"))
