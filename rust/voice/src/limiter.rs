//! Keeps any sound below a volume limit.

use crate::loudness;

const MAX_PEAK: f32 = 0.9;
/// About -10 dBFS, which the loudest syllables of a well-adjusted microphone reach.
const MAX_RMS: f32 = 0.3;
/// The gain changes over 2 ms, because a step would click.
const RAMP_SAMPLES: usize = 96;
/// The gain recovers by about 20 dB per second.
const RECOVERY: f32 = 1.05;
/// Bounds what a decoder's output can do to the arithmetic and to the time of recovery.
const MAX_INPUT: f32 = 4.0;

pub(crate) struct Limiter {
    gain: f32,
}

impl Limiter {
    pub(crate) fn new() -> Self {
        Self { gain: 1.0 }
    }

    /// Limits the samples, and returns the root mean square of the result.
    pub(crate) fn apply(&mut self, samples: &mut [f32]) -> f32 {
        let level = loudness::rms(samples);
        // Speech rarely needs the limiter. This comparison fails for samples that are not finite.
        if self.gain >= 1.0 && level <= MAX_RMS && loudness::peak(samples) <= MAX_PEAK {
            return level;
        }
        self.limit(samples);
        loudness::rms(samples)
    }

    fn limit(&mut self, samples: &mut [f32]) {
        for sample in samples.iter_mut() {
            *sample = if sample.is_nan() {
                0.0
            } else {
                sample.clamp(-MAX_INPUT, MAX_INPUT)
            };
        }
        let (from, to) = (self.gain, allowed_gain(samples).min(self.gain * RECOVERY));
        self.gain = to;
        if from.min(to) >= 1.0 {
            return;
        }
        for (i, sample) in samples.iter_mut().enumerate() {
            *sample *= from + (to - from) * (i as f32 / RAMP_SAMPLES as f32).min(1.0);
        }
        // What passed during the ramp may still be too loud.
        let rest = allowed_gain(samples);
        samples.iter_mut().for_each(|sample| *sample *= rest);
    }
}

fn allowed_gain(samples: &[f32]) -> f32 {
    (MAX_PEAK / loudness::peak(samples))
        .min(MAX_RMS / loudness::rms(samples))
        .min(1.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_that_are_not_finite_come_out_within_the_limit() {
        let mut samples = [f32::NAN, f32::INFINITY, f32::MIN, 0.5].repeat(240);
        Limiter::new().apply(&mut samples);
        assert!(
            samples
                .iter()
                .all(|sample| sample.abs() <= MAX_PEAK * 1.001)
        );
        assert!((0.1..MAX_RMS * 1.001).contains(&loudness::rms(&samples)));
    }
}
