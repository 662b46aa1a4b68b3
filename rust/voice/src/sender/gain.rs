//! Brings every microphone's speech to the same level.

use super::level::NOMINAL_DBFS;
use crate::{limiter::Limiter, loudness::amplitude};

/// More gain would turn voices in the next room into the player's.
const GAIN_DB_MAX: f32 = 22.0;
/// The most that the gain changes per frame, in decibels.
const STEP_DB: f32 = 2.0;
/// Smaller errors are tolerated, so that the gain does not follow each stressed syllable.
const TOLERANCE_DB: f32 = 1.0;
/// The share of a tolerated error that each frame corrects.
const CREEP: f32 = 0.01;

pub(super) struct GainControl {
    gain_db: f32,
    limiter: Limiter,
}

impl GainControl {
    pub(super) fn new() -> Self {
        Self {
            gain_db: 0.0,
            limiter: Limiter::new(),
        }
    }

    /// Amplifies a frame of a microphone whose speech has this level.
    pub(super) fn apply(&mut self, frame: &mut [f32], speech_dbfs: f32) {
        let from = amplitude(self.gain_db);
        let error_db = (NOMINAL_DBFS - speech_dbfs).min(GAIN_DB_MAX) - self.gain_db;
        let tolerated_db = (1.0 - CREEP) * error_db.clamp(-TOLERANCE_DB, TOLERANCE_DB);
        self.gain_db += (error_db - tolerated_db).clamp(-STEP_DB, STEP_DB);
        let slope = (amplitude(self.gain_db) - from) / frame.len() as f32;
        for (i, sample) in frame.iter_mut().enumerate() {
            *sample *= from + slope * i as f32;
        }
        self.limiter.apply(frame);
    }
}
