//! What a player chooses about their microphone.

use std::ops::RangeInclusive;

/// The supported bitrates, in bits per second.
pub const BITRATES: RangeInclusive<u32> = 8_000..=48_000;
/// The default bitrate, in bits per second: 40 bytes per frame.
pub const DEFAULT_BITRATE: u32 = 16_000;

/// When the microphone is heard. Silence is never sent.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub enum Activation {
    /// While it is louder than the background noise.
    #[default]
    Voice,
    /// While [`SenderSettings::is_talking`] is set.
    PushToTalk,
    /// The microphone is sent even while the player is silent.
    Always,
}

/// The settings of a [`Sender`](crate::Sender).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SenderSettings {
    /// When the microphone is heard.
    pub activation: Activation,
    /// Whether the push-to-talk key is held.
    pub is_talking: bool,
    /// Whether the microphone is ignored, whatever the activation.
    pub is_muted: bool,
    /// Removes background noise, at the cost of 10 ms of delay.
    pub noise_suppression: bool,
    /// Removes the loudspeakers' sound. It also harms speech, adds 8 ms of delay and allocates,
    /// so leave it off with headphones.
    pub echo_cancellation: bool,
    /// Bits per second, clamped to [`BITRATES`].
    pub bitrate: u32,
}

impl Default for SenderSettings {
    fn default() -> Self {
        Self {
            activation: Activation::default(),
            is_talking: false,
            is_muted: false,
            noise_suppression: true,
            echo_cancellation: false,
            bitrate: DEFAULT_BITRATE,
        }
    }
}
