//! Mixes RNNoise's output into the microphone's signal, as far as there is noise.

use super::{
    denoiser::{self, Denoiser, NoiseModel, PREVIEW_SAMPLES},
    noise::NoiseLevel,
};
use crate::{
    loudness,
    units::{BLOCK_SAMPLES, FRAME_SAMPLES, FrameSamples, duration_us},
};

/// The length of the crossfade from RNNoise's preview to its output.
const SEAM_SAMPLES: usize = 48;
/// The end of each frame is taken from the preview, which shortens the delay by as much.
const EARLY_SAMPLES: usize = PREVIEW_SAMPLES - SEAM_SAMPLES;
const DELAY_SAMPLES: usize = denoiser::DELAY_SAMPLES - EARLY_SAMPLES;
pub(super) const DELAY_US: i64 = duration_us(DELAY_SAMPLES);

/// The probabilities from which speech is likely, and certain.
pub(super) const SPEECH_PROBABILITY: f32 = 0.5;
pub(super) const CERTAIN_PROBABILITY: f32 = 0.95;
/// RNNoise takes the buzz of a power line for a voice. A voice exceeds the floor by this much.
const ABOVE_FLOOR_DB: f32 = 3.0;
/// The levels of the noise, relative to the speech, between which suppression fades in.
const QUIET_DB: f32 = -44.0;
const NOISY_DB: f32 = -32.0;
/// This much of a steady noise stays, because it fills the holes that RNNoise cuts into speech.
const STEADY_REST_DB: f32 = -22.0;

/// What RNNoise has found in a frame.
#[derive(Debug, Clone, Copy)]
pub(super) struct Detection {
    /// The probability of speech, from 0 to 1.
    pub probability: f32,
    /// The loudness without the noise.
    pub dbfs: f32,
    /// The typical loudness of the noise.
    pub background_dbfs: f32,
    /// Whether the noise has lately been loud enough to be suppressed fully.
    pub is_noisy: bool,
}

pub(super) struct Suppressor {
    denoiser: Denoiser,
    /// The input that RNNoise has not returned yet.
    delayed: [f32; DELAY_SAMPLES],
    /// The end of the last preview.
    seam: [f32; SEAM_SAMPLES],
    noise: NoiseLevel,
    /// The share of RNNoise's output in the mix.
    strength: f32,
}

impl Suppressor {
    pub(super) fn new(model: &NoiseModel) -> Self {
        Self {
            denoiser: Denoiser::new(model),
            delayed: [0.0; DELAY_SAMPLES],
            seam: [0.0; SEAM_SAMPLES],
            noise: NoiseLevel::new(),
            strength: 0.0,
        }
    }

    /// Suppresses the noise that would disturb speech of this level. Unless `is_enabled`, the frame
    /// is only delayed and examined.
    pub(super) fn apply(
        &mut self,
        frame: &mut FrameSamples,
        speech_dbfs: f32,
        is_enabled: bool,
    ) -> Detection {
        let dbfs = loudness::dbfs(frame);
        let steady_dbfs = self.noise.follow_floor(dbfs) + ABOVE_FLOOR_DB;
        let mut denoised = *frame;
        let probability = self.denoise(&mut denoised);
        frame.rotate_right(DELAY_SAMPLES);
        frame[..DELAY_SAMPLES].swap_with_slice(&mut self.delayed);
        if probability >= CERTAIN_PROBABILITY {
            self.noise.compare_speech(frame, &denoised, speech_dbfs);
        }
        let mut is_noisy = false;
        for (block, denoised) in frame
            .chunks_mut(BLOCK_SAMPLES)
            .zip(denoised.chunks(BLOCK_SAMPLES))
        {
            self.noise.compare(block, denoised);
            let noise_dbfs = self.noise.disturbance_dbfs();
            let noise_db = noise_dbfs - speech_dbfs;
            let rest = loudness::amplitude(STEADY_REST_DB + (steady_dbfs - noise_dbfs).min(0.0));
            let strength = ((noise_db - QUIET_DB) / (NOISY_DB - QUIET_DB)).clamp(0.0, 1.0 - rest);
            let strength = if is_enabled { strength } else { 0.0 };
            is_noisy = noise_db >= NOISY_DB;
            mix(block, denoised, self.strength, strength);
            self.strength = strength;
        }
        if probability >= SPEECH_PROBABILITY {
            self.noise.discount_consonant(steady_dbfs);
        }
        Detection {
            probability: if dbfs < steady_dbfs { 0.0 } else { probability },
            dbfs: loudness::dbfs(&denoised),
            background_dbfs: self.noise.typical_dbfs(),
            is_noisy,
        }
    }

    /// Returns the probability of speech.
    fn denoise(&mut self, frame: &mut FrameSamples) -> f32 {
        let blocks = frame.as_chunks_mut().0.iter_mut();
        let probability = blocks
            .map(|block| self.denoiser.apply(block))
            .fold(0.0, f32::max);
        let preview = self.denoiser.preview();
        frame.copy_within(EARLY_SAMPLES.., 0);
        frame[FRAME_SAMPLES - EARLY_SAMPLES..].copy_from_slice(&preview[..EARLY_SAMPLES]);
        mix(frame, &self.seam, 1.0, 0.0);
        self.seam.copy_from_slice(&preview[EARLY_SAMPLES..]);
        probability
    }
}

/// Mixes `other` into `samples`, with a share that changes within the first millisecond.
fn mix(samples: &mut [f32], other: &[f32], from: f32, to: f32) {
    for (i, (sample, other)) in samples.iter_mut().zip(other).enumerate() {
        let share = from + (to - from) * (i as f32 / SEAM_SAMPLES as f32).min(1.0);
        *sample += share * (other - *sample);
    }
}
