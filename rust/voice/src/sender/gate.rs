//! Decides which frames are encoded.
//!
//! Only speech opens the gate. RNNoise misses soft consonants, so between the words of a sentence,
//! any sound that the suppressor has left opens it too.

use super::{
    settings::{Activation, SenderSettings},
    suppressor::{CERTAIN_PROBABILITY, Detection, SPEECH_PROBABILITY},
};

/// Bridges the gaps between words, and keeps their soft endings.
const SPEECH_HANGOVER_FRAMES: u8 = 15;
/// A sentence goes on for this long after a word, and its softest consonants have this level.
const SENTENCE_FRAMES: u8 = 50;
const CONSONANT_DBFS: f32 = -62.0;
/// Sends what the filters and the encoder still hold as the key is released.
const KEY_HANGOVER_FRAMES: u8 = 3;

/// RNNoise also reports speech that is too soft to be heard, such as the rest of an echo.
const SPEECH_DBFS_MIN: f32 = -70.0;
/// Without voice activation, any sound is sent that is louder than this.
const AUDIBLE_DBFS: f32 = -50.0;

#[derive(Default)]
pub(super) struct Gate {
    speech_frames: u8,
    sentence_frames: u8,
    key_frames: u8,
}

impl Gate {
    /// Returns whether the gate is open for the next frame, which has this loudness. Without a
    /// detection, only the loudness decides.
    pub(super) fn admits(
        &mut self,
        detection: Option<Detection>,
        dbfs: f32,
        settings: &SenderSettings,
    ) -> bool {
        if settings.is_muted {
            *self = Self::default();
            return false;
        }
        let is_audible = dbfs > AUDIBLE_DBFS;
        let is_speech = detection.map_or(is_audible, |found| {
            // Among many keystrokes, some resemble a consonant.
            let least = if found.is_noisy && self.sentence_frames == 0 {
                CERTAIN_PROBABILITY
            } else {
                SPEECH_PROBABILITY
            };
            found.probability >= least && found.dbfs > SPEECH_DBFS_MIN
        });
        let is_wanted = is_speech || (is_audible && settings.activation != Activation::Voice);
        let is_in_sentence = hold(&mut self.sentence_frames, is_wanted, SENTENCE_FRAMES);
        let is_sound = is_wanted || (is_in_sentence && dbfs > CONSONANT_DBFS);
        let has_sound = hold(&mut self.speech_frames, is_sound, SPEECH_HANGOVER_FRAMES);
        let has_key = hold(
            &mut self.key_frames,
            settings.is_talking,
            KEY_HANGOVER_FRAMES,
        );
        has_sound && (has_key || settings.activation != Activation::PushToTalk)
    }
}

/// Returns whether a condition has been met within its hangover.
fn hold(frames_left: &mut u8, is_met: bool, hangover: u8) -> bool {
    *frames_left = if is_met {
        hangover
    } else {
        frames_left.saturating_sub(1)
    };
    *frames_left > 0
}
