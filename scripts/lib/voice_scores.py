"""Scores speech with wideband PESQ (ITU-T P.862.2), from 1 to 4.64, and with STOI, from 0 to 1.

voice_scores.py calls RECORDINGS PROGRAM  scores simulated calls, and fails if a target is missed
voice_scores.py speech RECORDINGS FILE    writes the speech: 48 kHz, 16 bits, mono
voice_scores.py score FILE                prints the score of each piece of a recording: 16 kHz,
                                          16 bits, with what was said left and what was heard right
RECORDINGS is the folder that `scripts/setup recordings` prints.
"""
import io, pathlib, struct, subprocess, sys

import numpy, soundfile
from pesq import pesq
from pystoi import stoi
from scipy.signal import correlate, fftconvolve, resample_poly

RATE, MICROPHONE_RATE, PESQ_RATE = 48000, 44100, 16000
MODEL = pathlib.Path(__file__).parents[2] / "addons/synced_node/voice/rnnoise.bin"
# The length for which ITU-T P.862.3 specifies PESQ.
PIECE_SECONDS = 8
SPEECH_DBFS = -26
# Each speaker's files and number of pieces. The last two were recorded in rooms with audible noise.
SPEAKERS = {
    "sounds/alsa/*_*.wav": 2,
    "pocketsphinx/test/data/librivox/*.wav": 3,
    "pocketsphinx/test/data/cards/*.wav": 1,
}
# The noise, how many decibels it is below the speech, and the least score: RNNoise's at 16 kbit/s.
NOISES = [
    ("rain", 25, 2.75),
    ("coffee-shop", 15, 2.08),
    ("city", 15, 2.21),
    ("train", 15, 1.92),
    ("coffee-shop", 5, 1.42),
    ("city", 5, 1.52),
    ("fireplace", 5, 1.47),
]
# Untreated, typing scores 1.2.
TYPING_PESQ = 2.0

def read(file):
    sound, rate = soundfile.read(file, always_2d=True)
    return resample_poly(sound[:, 0], RATE, rate)

def dbfs(sound):
    return 10 * numpy.log10(numpy.mean(sound**2) + 1e-12)

def at_level(sound, level):
    return sound * 10 ** ((level - dbfs(sound)) / 20)

def speakers(recordings):
    for files, pieces in SPEAKERS.items():
        sounds = [read(path) for path in sorted(pathlib.Path(recordings).glob(files))]
        # These words are cut tightly, so they get pauses, in which the gate closes.
        pause = RATE * 6 // 10 if "alsa" in files else 0
        sound = numpy.concatenate([numpy.pad(it, (pause, 0)) for it in sounds])
        yield at_level(sound[: pieces * PIECE_SECONDS * RATE], SPEECH_DBFS)

def noise(recordings, name):
    """Reads a sound from a GResource file, whose index has the places of each name and value."""
    data = (pathlib.Path(recordings) / "blanket/blanket.gresource").read_bytes()
    key = f"{name}.ogg".encode()
    entry = data.index(struct.pack("<IHc", data.index(key), len(key), b"v"))
    (start,) = struct.unpack_from("<I", data, entry + 8)
    (size,) = struct.unpack_from("<I", data, start)
    return read(io.BytesIO(data[start + 8 :][:size]))

def typing(recordings):
    keys = [read(path) for path in sorted(pathlib.Path(recordings).glob("bucklespring/wav/3*.wav"))]
    chance, sound = numpy.random.default_rng(0), numpy.zeros(30 * RATE)
    for start in numpy.cumsum(chance.integers(RATE // 16, RATE // 4, 160)):
        key = keys[chance.integers(len(keys))]
        sound[start:][: len(key)] += key
    return sound

def echo(played):
    """Returns what a microphone hears 80 ms later, in a room that reverberates for 0.3 s."""
    seconds = numpy.arange(RATE // 5) / RATE
    room = 0.015 * numpy.random.default_rng(0).normal(size=len(seconds)) * 1000 ** (-seconds / 0.3)
    room[0] = 1
    return numpy.pad(fftconvolve(played, room), (RATE * 8 // 100, 0))[: len(played)]

def quality_of(said, heard):
    # PESQ expects silence at both ends, and may misplace the words without it.
    pair = (numpy.pad(sound, PESQ_RATE // 2) for sound in (said, heard))
    return pesq(PESQ_RATE, *pair, "wb") if heard.any() else 1.0

def intelligibility_of(said, heard):
    return stoi(said, heard, PESQ_RATE)

def scores(said, heard, measure=quality_of):
    """Scores each piece against the part of `heard` that matches it, up to 0.6 s later."""
    length, latest = PIECE_SECONDS * PESQ_RATE, PESQ_RATE * 6 // 10
    heard = numpy.pad(heard, (0, latest))
    for start in range(0, len(said) - length + 1, length):
        piece, late = said[start:][:length], heard[start:][: length + latest]
        delay = correlate(abs(late), abs(piece) - abs(piece).mean(), "valid").argmax()
        yield measure(piece, late[delay:][:length])

def call(program, sound, loss_percent=0, jitter_ms=0, seed=0, echo_cancellation=0, played=0):
    """Returns what is heard, and the kbit/s while frames are sent."""
    channels = numpy.stack(numpy.broadcast_arrays(sound, played), 1)
    captured = resample_poly(numpy.pad(channels, ((0, RATE // 5), (0, 0))), MICROPHONE_RATE, RATE)
    command = [program, MODEL, *map(str, [loss_percent, jitter_ms, seed, echo_cancellation])]
    samples = captured.astype("<f4").tobytes()
    result = subprocess.run(command, input=samples, capture_output=True, check=True)
    return numpy.frombuffer(result.stdout, "<f4"), float(result.stderr.split()[0])

def double_talk_gain(program, voices, below):
    """Returns the least STOI that a speaker gains by the canceller, while another talks too."""
    gains = []
    for voice, other in zip(voices, voices[1:] + voices):
        played = numpy.resize(other, len(voice))
        sound = voice + at_level(echo(played), SPEECH_DBFS - below)
        heard = [call(program, sound, echo_cancellation=is_on, played=played)[0] for is_on in (0, 1)]
        said, *heard = resample_poly(voice, PESQ_RATE, RATE), *resample_poly(heard, PESQ_RATE, RATE, axis=1)
        off, on = (numpy.mean(list(scores(said, one, intelligibility_of))) for one in heard)
        gains.append(on - off)
    return min(gains)

def level_error(program, voice, change):
    """Compares the output after a change of the level at 10 s with that of a steady microphone."""
    before, after = (at_level(voice, SPEECH_DBFS + side * change / 2) for side in (-1, 1))
    changing = numpy.concatenate([before[: 10 * RATE], after[10 * RATE :]])
    return numpy.ptp([dbfs(call(program, sound)[0][13 * RATE : 14 * RATE]) for sound in (changing, after)])

def calls(recordings, program):
    voices, missed, bitrates = list(speakers(recordings)), [], []

    def check(name, value, least=None, most=None, note=""):
        is_met = value >= least if most is None else value <= most
        target = f"at least {least}" if most is None else f"at most {most}"
        print(f"{name}: {value:.3f}, {target}{'' if is_met else ', MISSED'} {note}", flush=True)
        missed.extend([] if is_met else [name])

    def quality(name, least, background=(0,), seeds=(0,), **options):
        pieces = []
        for voice in voices:
            for seed in seeds:
                sound = voice + numpy.resize(background, len(voice))
                heard, bitrate = call(program, sound, seed=seed, **options)
                bitrates.append(bitrate)
                pieces += scores(*(resample_poly(it, PESQ_RATE, RATE) for it in (voice, heard)))
        note = f"({len(pieces)} pieces from {min(pieces):.2f} to {max(pieces):.2f})"
        check(f"PESQ, {name}", numpy.mean(pieces), least, note=note)

    quality("clean network", 4.0)
    quality("5% loss and 30 ms of jitter", 3.7, seeds=(1, 2, 3), loss_percent=5, jitter_ms=30)
    quality("echo cancellation without echo", 4.0, echo_cancellation=1)
    for name, below, least in NOISES:
        background = at_level(noise(recordings, name), SPEECH_DBFS - below)
        quality(f"{name} {below} dB below the speech", least, background)
    keys = at_level(typing(recordings), SPEECH_DBFS - 10)
    quality("typing 10 dB below the speech", TYPING_PESQ, keys)
    check("dBFS of typing alone, after 2 s", dbfs(call(program, keys)[0][2 * RATE :]), most=-55)
    # Over a faint echo, little can be gained, and the canceller costs a little while it learns.
    for below, least in ((0, 0), (8, 0), (20, -0.005)):
        check(f"STOI gained over an echo {below} dB below the speech", double_talk_gain(program, voices, below), least)
    alone, _ = call(program, at_level(echo(voices[1]), SPEECH_DBFS - 8), echo_cancellation=1, played=voices[1])
    check("dBFS of an echo alone, after 5 s", dbfs(alone[5 * RATE :]), most=-45)
    for change in (-14, -7, 14):
        check(f"dB off, 3 s after a change by {change} dB", level_error(program, voices[1], change), most=3)
    check("highest kbit/s", max(bitrates), most=32)
    inputs = [at_level(voice, level) for voice in voices for level in (-40, -30, -15)]
    levels = numpy.reshape([dbfs(call(program, it)[0]) for it in inputs], (len(voices), -1))
    check("dB between inputs from -40 to -15 dBFS", numpy.ptp(levels, axis=1).max(), most=3)
    if missed:
        sys.exit(f"error: missed {'; '.join(missed)}")

def speech(recordings, file):
    (numpy.concatenate(list(speakers(recordings))) * 32767).astype("<i2").tofile(file)

def score(file):
    sound = numpy.fromfile(file, "<i2").astype(float)
    said, heard = sound[0::2], sound[1::2]
    # The recording ends before the last words are heard.
    print(*scores(said[: -PESQ_RATE // 2], heard))

if __name__ == "__main__":
    {"calls": calls, "speech": speech, "score": score}[sys.argv[1]](*sys.argv[2:])
