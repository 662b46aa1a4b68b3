//! Decides which frames are encoded.
//!
//! The gate opens on the first frame that is louder than the background noise. Waiting for more
//! evidence would either clip the first syllable or delay the whole talk spurt.

use super::settings::{Activation, SenderSettings};

/// How much louder than the background noise speech is, in decibels.
const SPEECH_DB: f32 = 8.0;
/// The bounds of the estimated background noise.
const NOISE_DBFS: [f32; 2] = [-62.0, -36.0];
/// The estimate rises by 4 dB per second, so that it stays low between the gaps of speech.
const NOISE_RISE_DB: f32 = 0.08;
/// The share of the difference by which the estimate follows a quieter frame.
const NOISE_FALL: f32 = 0.5;
/// Bridges the gaps between words, and keeps their soft endings.
const VOICE_HANGOVER_FRAMES: u8 = 15;
/// Sends what the filters and the encoder still hold as the key is released.
const KEY_HANGOVER_FRAMES: u8 = 3;

pub(super) struct Gate {
    noise_dbfs: f32,
    frames_left: u8,
}

impl Gate {
    pub(super) fn new() -> Self {
        Self {
            noise_dbfs: NOISE_DBFS[1],
            frames_left: 0,
        }
    }

    /// Returns whether the gate is open for the next frame, which has this loudness.
    pub(super) fn admits(&mut self, dbfs: f32, settings: &SenderSettings) -> bool {
        if settings.is_muted {
            self.frames_left = 0;
            return false;
        }
        let is_speech = dbfs > self.noise_dbfs + SPEECH_DB;
        let change = ((dbfs - self.noise_dbfs) * NOISE_FALL).min(NOISE_RISE_DB);
        self.noise_dbfs = (self.noise_dbfs + change).clamp(NOISE_DBFS[0], NOISE_DBFS[1]);
        self.frames_left = match settings.activation {
            Activation::Voice if is_speech => VOICE_HANGOVER_FRAMES,
            Activation::PushToTalk if settings.is_talking => KEY_HANGOVER_FRAMES,
            Activation::Always => 1,
            _ => self.frames_left.saturating_sub(1),
        };
        self.frames_left > 0
    }
}
