//! Decides which frames are encoded.
//!
//! The gate opens on the first frame that stands out from the background noise. Waiting for a voice
//! would either clip the first consonant or delay the whole talk spurt.

use super::{
    analysis::Content,
    settings::{Activation, SenderSettings},
};

/// Bridges the gaps between words, and keeps their soft endings.
const VOICE_HANGOVER_FRAMES: u8 = 20;
/// Bridges the gap between a consonant and its vowel.
const SOUND_HANGOVER_FRAMES: u8 = 12;
/// Sends what the encoder still holds as the key is released.
const KEY_HANGOVER_FRAMES: u8 = 3;
/// After 1.6 s of sounds without a voice, such as typing or rain, soft ones are ignored.
const CLATTER_LIMIT: i32 = 320;
/// A sound that is still this loud after the filters may be a word that the detector has missed.
const LOUD_DBFS: f32 = -46.0;
/// What a frame of sound and one with a voice add to the clatter. A quiet frame subtracts 1.
const SOUND_CLATTER: i32 = 4;
const VOICE_CLATTER: i32 = -16;
/// Without voice activation, a steady sound is sent too if it is louder than this.
const AUDIBLE_DBFS: f32 = -50.0;

#[derive(Default)]
pub(super) struct Gate {
    voice_frames: u8,
    sound_frames: u8,
    word_frames: u8,
    key_frames: u8,
    clatter: i32,
}

impl Gate {
    /// Returns whether the gate is open for the next frame, which has this loudness.
    pub(super) fn admits(
        &mut self,
        content: Content,
        dbfs: f32,
        settings: &SenderSettings,
    ) -> bool {
        if settings.is_muted {
            *self = Self::default();
            return false;
        }
        let is_audible = settings.activation != Activation::Voice && dbfs > AUDIBLE_DBFS;
        let is_voice = content == Content::Voice || is_audible;
        let is_sound = content == Content::Sound;
        let has_voice = hold(&mut self.voice_frames, is_voice, VOICE_HANGOVER_FRAMES);
        let has_sound = hold(&mut self.sound_frames, is_sound, SOUND_HANGOVER_FRAMES);
        let may_be_word = is_sound && (self.clatter < CLATTER_LIMIT || dbfs > LOUD_DBFS);
        let has_word = hold(&mut self.word_frames, may_be_word, SOUND_HANGOVER_FRAMES);
        let has_key = hold(
            &mut self.key_frames,
            settings.is_talking,
            KEY_HANGOVER_FRAMES,
        );
        let change = match (is_voice, has_sound) {
            (true, _) => VOICE_CLATTER,
            (false, true) => SOUND_CLATTER,
            (false, false) => -1,
        };
        self.clatter = (self.clatter + change).clamp(0, CLATTER_LIMIT + CLATTER_LIMIT / 4);
        match settings.activation {
            Activation::Voice => has_voice || has_word,
            Activation::PushToTalk => has_key && (has_voice || has_sound),
            Activation::Always => has_voice || has_sound,
        }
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
