//! What a player chooses about their microphone.

use std::ops::RangeInclusive;

/// The supported bitrates, in bits per second.
pub const BITRATES: RangeInclusive<u32> = 8_000..=48_000;
/// The default bitrate, in bits per second: 80 bytes per frame.
pub const DEFAULT_BITRATE: u32 = 32_000;

/// When the microphone is heard. Silence is never sent.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub enum Activation {
    /// While the player speaks.
    #[default]
    Voice,
    /// While [`SenderSettings::is_talking`] is set.
    PushToTalk,
    /// While it delivers any audible sound, even a steady one.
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
    /// Suppresses background noise, the more the louder it is.
    pub noise_suppression: bool,
    /// Brings speech to the same level, however sensitive the microphone is.
    pub gain_control: bool,
    /// Removes the loudspeakers' sound. It adds 5 ms of delay and allocates, so leave it off with
    /// headphones.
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
            gain_control: true,
            echo_cancellation: false,
            bitrate: DEFAULT_BITRATE,
        }
    }
}
