//! Measures how many frames of one speaker get lost.

use super::Frame;
use crate::{live::Loss, time::Micros};

/// A longer gap is a pause whose announcement was lost, or speech that was not forwarded.
const GAP_MAX: u32 = 5;
/// This many of the newest frames may still arrive.
const REORDERED_MAX: u32 = 4;
const FRAMES_MIN: u32 = 25;
/// How long after the last frame a measurement applies.
const AGE_MAX: Micros = Micros::from_secs(5);

/// The loss among a speaker's last 128 frames. Pauses between talk spurts do not count.
#[derive(Debug, Default, Clone, Copy)]
pub struct FrameLoss {
    newest: u16,
    is_in_spurt: bool,
    heard_at: Micros,
    /// One bit for each of `frames`, set if it has not arrived. The lowest is the newest.
    missing: u128,
    frames: u32,
}

impl FrameLoss {
    /// Records the arrival of a frame.
    pub fn record(&mut self, now: Micros, frame: &Frame) {
        let behind = u32::from(self.newest.wrapping_sub(frame.sequence));
        if self.frames > 0 && behind < u128::BITS {
            self.missing &= !(1 << behind);
            return;
        }
        let gap = u32::from(frame.sequence.wrapping_sub(self.newest).wrapping_sub(1));
        let is_loss = self.is_in_spurt && gap <= GAP_MAX;
        let lost = if is_loss { gap } else { 0 };
        self.missing = (self.missing << lost | ((1 << lost) - 1)) << 1;
        self.frames = (self.frames + lost + 1).min(u128::BITS);
        (self.newest, self.is_in_spurt, self.heard_at) = (frame.sequence, !frame.is_last, now);
    }

    /// Whether the speaker has been silent for so long that the measurement no longer applies.
    #[must_use]
    pub fn is_outdated(&self, now: Micros) -> bool {
        now.since(self.heard_at) > AGE_MAX
    }

    /// Returns the loss, or `None` without enough recent frames.
    #[must_use]
    pub fn loss(&self, now: Micros) -> Option<Loss> {
        let lost = (self.missing >> REORDERED_MAX).count_ones();
        (self.frames >= FRAMES_MIN && !self.is_outdated(now))
            .then(|| Loss::of(lost.into(), (self.frames - REORDERED_MAX).into()))
    }
}
