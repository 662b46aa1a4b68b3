//! Keeps the latest samples, and finds their pitch by normalized cross-correlation.

use std::array;

use wide::f32x8;

use super::transform::WINDOW_SAMPLES;
use crate::units::{BLOCK_SAMPLES, Block};

/// The periods of 800 and 62.5 Hz, in samples.
const SHORTEST: usize = 60;
const LONGEST: usize = 768;
const SAMPLES: usize = LONGEST + WINDOW_SAMPLES;
/// The search uses sums of this many samples, because the strong harmonics of a voice are low.
const STEP: usize = 4;
const LAGS: usize = LONGEST / STEP;
/// Multiples of the period fit too, so the first peak with this share of the highest is chosen.
const PEAK_SHARE: f32 = 0.9;

pub(super) struct History {
    samples: [f32; SAMPLES],
}

impl History {
    pub(super) const SILENCE: Self = Self {
        samples: [0.0; SAMPLES],
    };

    pub(super) fn push(&mut self, block: &Block) {
        self.samples.copy_within(BLOCK_SAMPLES.., 0);
        self.samples[SAMPLES - BLOCK_SAMPLES..].copy_from_slice(block);
    }

    /// The samples from the start of the window that ended `age` samples ago.
    pub(super) fn window(&self, age: usize) -> &[f32] {
        &self.samples[LONGEST - age..]
    }

    /// The period of the latest window, in samples. It is arbitrary if the sound has no pitch.
    pub(super) fn pitch_period(&self) -> usize {
        let steps = self.samples.as_chunks::<STEP>().0;
        let scores = correlations(&array::from_fn(|i| steps[i].iter().sum()));
        let mut peaks = (SHORTEST / STEP..LAGS)
            .filter(|&lag| scores[lag] > scores[lag - 1].max(scores[lag + 1]));
        let highest = peaks.clone().map(|lag| scores[lag]).fold(0.0, f32::max);
        let Some(lag) = peaks.find(|&lag| scores[lag] >= PEAK_SHARE * highest) else {
            return LONGEST;
        };
        // The top of a parabola through the peak lies between the steps.
        let [rise, fall] = [lag - 1, lag + 1].map(|beside| scores[lag] - scores[beside]);
        let offset = (rise - fall) / (rise + fall) / 2.0;
        ((lag as f32 + offset) * STEP as f32).round() as usize
    }
}

/// How much the latest window resembles the one that is each lag older, from -1 to 1.
fn correlations(samples: &[f32; SAMPLES / STEP]) -> [f32; LAGS + 1] {
    let latest = &samples[LAGS..];
    let energy = product(latest, latest);
    array::from_fn(|lag| {
        let older = &samples[LAGS - lag..][..latest.len()];
        product(latest, older) / (energy * product(older, older)).max(1.0).sqrt()
    })
}

fn product(first: &[f32], second: &[f32]) -> f32 {
    let pairs = first.as_chunks().0.iter().zip(second.as_chunks().0);
    let add = |sum, (&first, &second)| sum + f32x8::from_array(first) * f32x8::from_array(second);
    pairs.fold(f32x8::ZERO, add).reduce_add()
}

#[cfg(test)]
mod tests {
    use std::f32::consts::TAU;

    use super::*;

    #[test]
    fn the_period_is_found_to_a_sample_and_not_a_multiple_of_it() {
        for period in [97, 218, 343, 601] {
            let harmonic =
                |i: usize, k: usize| (TAU * (i * k) as f32 / period as f32).sin() * 1000.0;
            let samples = array::from_fn(|i| (1..5).map(|k| harmonic(i, k)).sum());
            let found = History { samples }.pitch_period();
            assert!(found.abs_diff(period) <= 1, "{found} for {period}");
        }
    }
}
