//! What a server knows about one speaker.

use synced_protocol::{
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
    voice::{Source, Speech},
};

/// A speaker sends 50 frames per second, and several at once after a stall.
const FRAMES: RateLimit = RateLimit::new(55, 15);
/// How fast the level falls after a peak, in decibels per second. The gaps between syllables must
/// not cost a speaker its place among the loudest.
const LEVEL_DECAY: f32 = 15.0;

#[derive(Debug)]
pub(super) struct Speaker {
    frames: TokenBucket,
    source: Option<Source>,
    /// The recent peak of the loudness, in decibels.
    level: f32,
    level_at: Micros,
}

impl Speaker {
    pub(super) const fn new(now: Micros) -> Self {
        Self {
            frames: TokenBucket::new(FRAMES, now),
            source: None,
            level: 0.0,
            level_at: now,
        }
    }

    /// Returns the source and the level of a frame. Returns `None` if the frame exceeds the rate,
    /// or no source has arrived yet.
    pub(super) fn accept(&mut self, now: Micros, speech: &Speech) -> Option<(Source, f32)> {
        if !self.frames.take(now, 1) {
            return None;
        }
        let decay = LEVEL_DECAY * now.since(self.level_at).0 as f32 * 1e-6;
        self.level = (self.level - decay).max(speech.frame.loudness.into());
        self.level_at = now;
        self.source = speech.source.or(self.source);
        Some((self.source?, self.level))
    }
}
