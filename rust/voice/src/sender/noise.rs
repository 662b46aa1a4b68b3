//! Estimates how loud the noise is, from what RNNoise removes.

use crate::loudness::{self, SILENCE_DBFS};

/// A block that loses this much is noise. RNNoise also takes a few decibels from some consonants.
const NOISE_LOSS_DB: f32 = 15.0;
/// Speech that loses this factor of its power had noise.
const OVERLAP_RATIO: f32 = 3.0;
/// The most that such a frame counts, relative to the speech, so that a single one has no effect.
const OVERLAP_DB_MAX: f32 = -17.0;
/// The power of the noise is a mean over about 3 s, because speech hides noise for a while.
const POWER_RATE: f32 = 0.003;
/// The share by which the typical level of the noise follows each block.
const TYPICAL_RATE: f32 = 0.03;
/// The share by which the bass follows each sample. It ends at about 1 kHz.
const BASS_RATE: f32 = 0.13;
/// Speech has a gap within this many frames, and a singer takes a breath.
const FLOOR_FRAMES: usize = 600;
/// The length of a consonant at the start of a word, in blocks.
const CONSONANT_BLOCKS: usize = 25;

pub(super) struct NoiseLevel {
    /// The noise of the latest blocks, newest first, which a word may still follow.
    pending: [f32; CONSONANT_BLOCKS],
    power: f32,
    typical_dbfs: f32,
    /// The loudness of the latest frames.
    recent_dbfs: [f32; FLOOR_FRAMES],
}

impl NoiseLevel {
    pub(super) const fn new() -> Self {
        Self {
            pending: [0.0; CONSONANT_BLOCKS],
            power: 0.0,
            typical_dbfs: SILENCE_DBFS,
            recent_dbfs: [0.0; FLOOR_FRAMES],
        }
    }

    /// Records the loudness of a frame, and returns that of the quietest recent one.
    pub(super) fn follow_floor(&mut self, dbfs: f32) -> f32 {
        self.recent_dbfs.rotate_right(1);
        self.recent_dbfs[0] = dbfs;
        self.recent_dbfs.into_iter().fold(dbfs, f32::min)
    }

    /// Takes a block of 10 ms before and after RNNoise.
    pub(super) fn compare(&mut self, block: &[f32], denoised: &[f32]) {
        let dbfs = loudness::dbfs(block);
        let is_noise = dbfs - loudness::dbfs(denoised) >= NOISE_LOSS_DB;
        self.pending.rotate_right(1);
        self.power += POWER_RATE * (self.pending[0] - self.power);
        self.pending[0] = if is_noise { treble_power(block) } else { 0.0 };
        if is_noise || dbfs < self.typical_dbfs {
            self.typical_dbfs += TYPICAL_RATE * (dbfs - self.typical_dbfs);
        }
    }

    /// Takes a frame of certain speech before and after RNNoise. Noise may also lie below a word.
    pub(super) fn compare_speech(&mut self, frame: &[f32], denoised: &[f32], speech_dbfs: f32) {
        let (power, rest) = (treble_power(frame), treble_power(denoised));
        if power > OVERLAP_RATIO * rest {
            self.power += POWER_RATE
                * (power - rest).min(loudness::amplitude(speech_dbfs + OVERLAP_DB_MAX).powi(2));
        }
    }

    /// Keeps only the steady part of the noise that has preceded a word. RNNoise removes the "f" of
    /// some speakers, which must not turn suppression on.
    pub(super) fn discount_consonant(&mut self, steady_dbfs: f32) {
        let steady = loudness::amplitude(steady_dbfs).powi(2);
        self.pending = self.pending.map(|power| power.min(steady));
    }

    /// How much the noise disturbs. Rare loud sounds count, and rumble hardly does.
    pub(super) fn disturbance_dbfs(&self) -> f32 {
        loudness::decibels(self.power)
    }

    /// The level that the noise has most of the time.
    pub(super) const fn typical_dbfs(&self) -> f32 {
        self.typical_dbfs
    }
}

fn treble_power(block: &[f32]) -> f32 {
    let (mut bass, mut energy) = (block[0], 0.0);
    for sample in block {
        energy += (sample - bass).powi(2);
        bass += BASS_RATE * (sample - bass);
    }
    energy / block.len() as f32
}
