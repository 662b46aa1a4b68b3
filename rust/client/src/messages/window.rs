//! Congestion control and timeouts for the reliable messages to one player.
//!
//! QUIC protects each connection, but a server drops what the receiver's connection cannot take.
//! Only the sender sees that, as loss.

use synced_protocol::time::Micros;

use crate::limits::MESSAGE_ACK_DELAY;

const BYTES_MIN: usize = 4 * 1024;
const BYTES_INITIAL: usize = 64 * 1024;
const BYTES_MAX: usize = 256 * 1024;
const TIMEOUT_MAX: Micros = Micros::from_secs(2);
/// The shortest timeout reaches [`TIMEOUT_MAX`] after doubling this often.
const BACKOFF_MAX: u32 = 7;

#[derive(Debug)]
pub(super) struct SendWindow {
    bytes: usize,
    /// The smoothed round trip and its variation in microseconds, as in RFC 6298.
    estimate: Option<(u64, u64)>,
    backoff: u32,
    /// The bytes that have arrived and those that were lost since `adjusted_at`.
    arrived: usize,
    lost: usize,
    adjusted_at: Micros,
    backed_off_at: Micros,
}

impl Default for SendWindow {
    fn default() -> Self {
        Self {
            bytes: BYTES_INITIAL,
            estimate: None,
            backoff: 0,
            arrived: 0,
            lost: 0,
            adjusted_at: Micros::ZERO,
            backed_off_at: Micros::ZERO,
        }
    }
}

impl SendWindow {
    /// The bytes that may be in flight.
    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn round_trip(&self) -> Micros {
        Micros(self.estimate.map_or(150_000, |(mean, _)| mean))
    }

    /// The age at which a chunk is lost if a later one has arrived.
    pub(super) fn reordering(&self) -> Micros {
        Micros(self.round_trip().0 * 5 / 4 + 1_000)
    }

    /// The age at which any chunk is lost.
    pub(super) fn timeout(&self) -> Micros {
        let variation = self.estimate.map_or(25_000, |(_, variation)| variation);
        let timeout = self.round_trip().0 + (4 * variation).max(5_000) + MESSAGE_ACK_DELAY.0;
        Micros(timeout << self.backoff).min(TIMEOUT_MAX)
    }

    pub(super) fn on_round_trip(&mut self, Micros(sample): Micros) {
        let (mean, variation) = self.estimate.unwrap_or((sample, sample / 2));
        let variation = (3 * variation + mean.abs_diff(sample)) / 4;
        (self.estimate, self.backoff) = (Some(((7 * mean + sample) / 8, variation)), 0);
    }

    pub(super) const fn on_arrived(&mut self, bytes: usize) {
        self.arrived += bytes;
    }

    pub(super) const fn on_lost(&mut self, bytes: usize) {
        self.lost += bytes;
    }

    /// Lengthens the timeout after one has expired, at most once per timeout.
    pub(super) fn back_off(&mut self, now: Micros) {
        if now.since(self.backed_off_at) >= self.timeout() {
            (self.backoff, self.backed_off_at) = ((self.backoff + 1).min(BACKOFF_MAX), now);
        }
    }

    /// Adapts the window once per round trip. Only heavy loss shrinks it, because Wi-Fi loses
    /// packets at any rate.
    pub(super) fn adjust(&mut self, now: Micros) {
        let total = self.arrived + self.lost;
        if now.since(self.adjusted_at) < self.round_trip() || total < self.bytes / 2 {
            return;
        }
        let bytes = if 4 * self.lost > total {
            self.bytes / 2
        } else {
            self.bytes * 5 / 4
        };
        self.bytes = bytes.clamp(BYTES_MIN, BYTES_MAX);
        (self.arrived, self.lost, self.adjusted_at) = (0, 0, now);
    }
}
