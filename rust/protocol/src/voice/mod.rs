//! Voice: frames of encoded speech, whose listeners the servers choose.
//!
//! Servers never decode a frame. [`wire`](crate::wire#voice) specifies the format.

mod datagram;
mod loss;

use std::{fmt, ops::Deref};

pub use datagram::{RelayedSpeech, Speech, VoiceDatagram};
pub use loss::FrameLoss;
use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    id::{NodeId, PlayerId},
    time::Micros,
};

pub(crate) const KIND_SPEECH: u8 = 13;
pub(crate) const KIND_RELAYED_SPEECH: u8 = 14;
pub(crate) const KIND_VOICE: u8 = 15;

/// The duration of the sound in one frame.
pub const FRAME_DURATION: Micros = Micros::from_millis(20);
/// The maximum size of a frame's payload, in bytes. It allows 64 kbit/s.
pub const MAX_FRAME_BYTES: usize = 160;
/// The loudness of a frame at full scale.
pub const MAX_LOUDNESS: u8 = 127;
/// The maximum number of speakers that one player hears at once.
pub const MAX_SPEAKERS: u8 = 8;
/// The maximum number of players that one player mutes, and likewise blocks.
pub const MAX_SILENCED: usize = 128;
/// The number of [channels](Scope::Channel).
pub const CHANNELS: u8 = 32;

/// An Opus packet of at most [`MAX_FRAME_BYTES`], stored inline.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Payload {
    length: u8,
    bytes: [u8; MAX_FRAME_BYTES],
}

impl Payload {
    /// Copies a packet. Returns `None` if it is too long.
    #[must_use]
    pub fn new(packet: &[u8]) -> Option<Self> {
        let mut bytes = [0; MAX_FRAME_BYTES];
        bytes.get_mut(..packet.len())?.copy_from_slice(packet);
        let length = packet.len() as u8;
        Some(Self { length, bytes })
    }
}

impl Deref for Payload {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes[..self.length.into()]
    }
}

/// Shows only the size, so that speech cannot end up in a log.
impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Payload({} bytes)", self.length)
    }
}

/// One [`FRAME_DURATION`] of speech.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Frame {
    /// The number among all captured frames, including those that were not sent. It wraps around.
    pub sequence: u16,
    /// The time at which the first sample was captured. A datagram carries it in milliseconds of
    /// session time, modulo 65,536.
    pub time: Micros,
    /// [`MAX_LOUDNESS`] plus the level in dBFS. Listeners get 0.
    pub loudness: u8,
    /// Whether the frame ends a talk spurt.
    pub is_last: bool,
    /// The encoded sound.
    pub payload: Payload,
}

/// The players whom a speaker addresses.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// All players of the room.
    #[default]
    Room,
    /// The speaker's team. Nobody hears a speaker without a team.
    Team,
    /// Those who listen to this channel, which is below [`CHANNELS`]. Anyone may listen.
    Channel(u8),
}

/// Where a voice comes from, as its speaker claims.
#[derive(Debug, Default, Clone, Copy, PartialEq)]
pub struct Source {
    /// The node that speaks. Only players who see it hear the voice.
    pub node: Option<NodeId>,
    /// The global position, in meters.
    pub position: [f32; 3],
    /// The distance up to which the voice is heard, in meters, or 0 for any distance.
    pub range_m: u16,
}

/// What a player wants to hear. A player without settings neither hears nor is heard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VoiceSettings {
    /// The number of speakers to hear at once, at most [`MAX_SPEAKERS`].
    pub speakers_max: u8,
    /// One bit for each channel that the player listens to.
    pub channels: u32,
    /// The players whom this player does not hear, at most [`MAX_SILENCED`].
    #[serde(deserialize_with = "bounded::list")]
    pub muted: Vec<PlayerId>,
    /// The players who are not heard, do not hear this player, and whose trackers this player does
    /// not receive, at most [`MAX_SILENCED`].
    #[serde(deserialize_with = "bounded::list")]
    pub blocked: Vec<PlayerId>,
}

impl VoiceSettings {
    /// Whether the settings are within their limits.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        self.speakers_max <= MAX_SPEAKERS
            && self.muted.len().max(self.blocked.len()) <= MAX_SILENCED
    }
}

impl Default for VoiceSettings {
    fn default() -> Self {
        Self {
            speakers_max: 4,
            channels: 0,
            muted: Vec::new(),
            blocked: Vec::new(),
        }
    }
}
