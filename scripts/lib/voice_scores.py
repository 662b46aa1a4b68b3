"""voice_scores.py CALL SOUNDS: scores the simulated calls of the program CALL, with the recordings
of speech in the folder SOUNDS. Fails if loss and jitter cost too much."""
import pathlib, resource, subprocess, sys, wave

import numpy
from pesq import pesq
from scipy.signal import resample_poly

PESQ_COST_MAX = 0.7
SEEDS = range(1, 9)

def read(path):
    with wave.open(str(path)) as file:
        return numpy.frombuffer(file.readframes(file.getnframes()), "<i2") / 32768

def cpu_seconds():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime

def call(loss_percent, jitter_ms, seed, bitrate, listeners=1):
    arguments = map(str, [loss_percent, jitter_ms, seed, bitrate, listeners])
    before = cpu_seconds()
    result = subprocess.run([program, *arguments], input=captured, capture_output=True, check=True)
    load = (cpu_seconds() - before) / (len(speech) / 48000)
    heard = resample_poly(numpy.frombuffer(result.stdout, "<f4"), 1, 3)
    score = pesq(16000, resample_poly(speech, 1, 3), heard, "wb")
    print(f"{bitrate} bit/s, {loss_percent}% loss, {jitter_ms} ms jitter, seed {seed}, {listeners} decoded:",
          f"PESQ {score:.2f}, {result.stderr.decode().strip()}, {load:.1%} of a core", flush=True)
    return score

program, sounds = sys.argv[1:]
words = [read(path) for path in sorted(pathlib.Path(sounds).glob("*_*.wav"))]
speech = numpy.concatenate([numpy.zeros(24000), *words, numpy.zeros(24000)])
captured = resample_poly(speech, 147, 160).astype("<f4").tobytes()
costs = []
for bitrate in (16000, 24000):
    clean = call(0, 0, 0, bitrate, listeners=8)
    costs.append(clean - numpy.mean([call(5, 30, seed, bitrate) for seed in SEEDS]))
    print(f"{bitrate} bit/s: loss and jitter cost {costs[-1]:.2f} on average")
if max(costs) > PESQ_COST_MAX:
    sys.exit(f"error: loss and jitter may cost at most {PESQ_COST_MAX}")
