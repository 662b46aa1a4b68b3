//! Converts between overlapping windows of sound and their spectra.

use std::{array, f32::consts::PI, sync::Arc};

use realfft::{ComplexToReal, RealFftPlanner, RealToComplex, num_complex::Complex32};

use crate::units::{BLOCK_SAMPLES, Block};

pub(super) const WINDOW_SAMPLES: usize = 2 * BLOCK_SAMPLES;
pub(super) const SILENCE: Spectrum = [Complex32::ZERO; _];

/// One value for every 50 Hz.
pub(super) type Spectrum = [Complex32; WINDOW_SAMPLES / 2 + 1];

pub(super) struct Transform {
    /// The Vorbis window, whose squares add up to 1 where two windows overlap.
    window: [f32; WINDOW_SAMPLES],
    forward: Arc<dyn RealToComplex<f32>>,
    inverse: Arc<dyn ComplexToReal<f32>>,
    scratch: Vec<Complex32>,
}

impl Transform {
    pub(super) fn new() -> Self {
        let mut planner = RealFftPlanner::new();
        let forward = planner.plan_fft_forward(WINDOW_SAMPLES);
        let inverse = planner.plan_fft_inverse(WINDOW_SAMPLES);
        let scratch = forward.get_scratch_len().max(inverse.get_scratch_len());
        Self {
            window: array::from_fn(|i| {
                let sine = (PI * (i as f32 + 0.5) / WINDOW_SAMPLES as f32).sin();
                (PI / 2.0 * sine * sine).sin()
            }),
            forward,
            inverse,
            scratch: vec![Complex32::ZERO; scratch],
        }
    }

    /// The spectrum of the first [`WINDOW_SAMPLES`] samples.
    pub(super) fn analyze(&mut self, samples: &[f32]) -> Spectrum {
        let mut weighted: [f32; WINDOW_SAMPLES] =
            array::from_fn(|i| samples[i] * self.window[i] / WINDOW_SAMPLES as f32);
        let mut spectrum = SILENCE;
        let result =
            (self.forward).process_with_scratch(&mut weighted, &mut spectrum, &mut self.scratch);
        debug_assert!(result.is_ok(), "the lengths are those of the plan");
        spectrum
    }

    /// The halves of a window, each to be added to a half of its neighbor.
    pub(super) fn synthesize(&mut self, mut spectrum: Spectrum) -> [Block; 2] {
        let mut samples = [0.0; WINDOW_SAMPLES];
        let result =
            (self.inverse).process_with_scratch(&mut spectrum, &mut samples, &mut self.scratch);
        debug_assert!(result.is_ok(), "real gains keep the samples real");
        [0, BLOCK_SAMPLES]
            .map(|start| array::from_fn(|i| samples[start + i] * self.window[start + i]))
    }

    /// The factor that analysis and synthesis together apply to a sample of a window.
    pub(super) fn weight(&self, sample: usize) -> f32 {
        self.window[sample].powi(2)
    }
}
