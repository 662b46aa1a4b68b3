//! Tells loss by overload from random loss, for links that drop packets instead of queueing them.

/// The number of acknowledged packets from which a loss rate is computed.
const SAMPLE_PACKETS: u32 = 40;
/// The random loss that is assumed until a link is known to be the limit.
const RANDOM_LOSS: f32 = 0.2;
/// The loss above the usual that indicates overload, if two samples in a row have it.
const EXCESS_LOSS: f32 = 0.15;
/// The weight of one sample in the usual loss.
const USUAL_GAIN: f32 = 0.125;

/// The loss on a path, as a fraction of the bytes sent.
#[derive(Debug, Default, Clone)]
pub(super) struct PathLoss {
    packets: u32,
    acked_bytes: f32,
    lost_bytes: f32,
    usual: f32,
    was_high: bool,
}

impl PathLoss {
    pub(super) fn on_acked(&mut self, bytes: f32) {
        self.packets += 1;
        self.acked_bytes += bytes;
    }

    pub(super) fn on_lost(&mut self, bytes: f32) {
        self.lost_bytes += bytes;
    }

    /// Returns the loss that does not depend on the rate.
    pub(super) const fn usual(&self) -> f32 {
        self.usual
    }

    /// Ends the sample if it is complete, and returns whether the path is overloaded. `is_probing`
    /// says whether the rate is close to a known capacity or above it. Such samples are judged more
    /// strictly, and say nothing about the usual loss.
    pub(super) fn poll_overload(&mut self, is_probing: bool) -> bool {
        if self.packets < SAMPLE_PACKETS {
            return false;
        }
        let loss = self.lost_bytes / (self.lost_bytes + self.acked_bytes);
        let tolerated = if is_probing {
            self.usual
        } else {
            self.usual.max(RANDOM_LOSS)
        };
        let is_high = loss > tolerated + EXCESS_LOSS;
        let is_overloaded = is_high && self.was_high;
        let gain = if is_probing { 0.0 } else { USUAL_GAIN };
        *self = Self {
            usual: self.usual + (loss - self.usual) * gain,
            was_high: is_high && !is_overloaded,
            ..Self::default()
        };
        is_overloaded
    }
}
