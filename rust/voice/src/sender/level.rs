//! Estimates how loud the player's speech is at the microphone.

use super::suppressor::{CERTAIN_PROBABILITY, Detection};
use crate::loudness::{amplitude, decibels};

/// The level to which speech is brought, and which is assumed until some has been heard.
pub(super) const NOMINAL_DBFS: f32 = -21.0;
/// A television is speech too, but unlike the player, it does not exceed the noise by this much.
const FOREGROUND_DB: f32 = 10.0;
/// The level is known after this many frames of speech, and is their mean up to the maximum.
const FRAMES_MIN: usize = 5;
const FRAMES_MAX: usize = 150;
/// The mean of this many frames spans several syllables.
const RECENT_FRAMES: usize = 75;
/// A rise shows within one word, and must be followed sooner because it hurts.
const WORD_FRAMES: usize = 25;
/// The recent mean differs more from the level only if the voice or the microphone has changed.
const DROP_DB: f32 = 3.0;
const RISE_DB: f32 = 4.5;

pub(super) struct SpeechLevel {
    /// The mean squares of the latest frames of speech, newest first.
    recent: [f32; RECENT_FRAMES],
    /// The mean square of the last `frames` frames of speech.
    power: f32,
    frames: usize,
}

impl SpeechLevel {
    pub(super) const fn new() -> Self {
        Self {
            recent: [0.0; RECENT_FRAMES],
            power: 0.0,
            frames: 0,
        }
    }

    pub(super) fn hear(&mut self, detection: Detection) {
        let stands_out = detection.dbfs >= detection.background_dbfs + FOREGROUND_DB;
        if detection.probability < CERTAIN_PROBABILITY || !stands_out {
            return;
        }
        self.recent.rotate_right(1);
        self.recent[0] = amplitude(detection.dbfs).powi(2);
        self.frames = FRAMES_MAX.min(self.frames + 1);
        self.power += (self.recent[0] - self.power) / self.frames as f32;
        let change_db = |frames| decibels(self.mean_of(self.frames.min(frames)) / self.power);
        if change_db(RECENT_FRAMES) < -DROP_DB || change_db(WORD_FRAMES) > RISE_DB {
            // The older of the recent frames may precede the change.
            self.frames = WORD_FRAMES;
            self.power = self.mean_of(self.frames);
        }
    }

    pub(super) fn dbfs(&self) -> f32 {
        if self.frames < FRAMES_MIN {
            return NOMINAL_DBFS;
        }
        decibels(self.power)
    }

    fn mean_of(&self, frames: usize) -> f32 {
        self.recent[..frames].iter().sum::<f32>() / frames as f32
    }
}
