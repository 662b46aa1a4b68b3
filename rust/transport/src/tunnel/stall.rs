//! Detects that a tunnel has stalled, from the answers to WebSocket pings.
//!
//! A write succeeds long after a stall has begun, because the system and any proxy buffer seconds
//! of live data. A late pong shows the stall wherever it is, on every platform.

use std::time::Duration;

use tokio::time::Instant;

use crate::limits::{TUNNEL_PACKET_AGE_MAX, TUNNEL_PING_INTERVAL};

/// The pings of one side of a tunnel. At most one is unanswered.
#[derive(Debug, Default)]
pub(super) struct StallDetector {
    pinged_at: Option<Instant>,
    awaits_pong: bool,
    /// Smoothed, and `None` before the first pong.
    round_trip: Option<Duration>,
}

impl StallDetector {
    /// Whether packets must stay in the outbox.
    pub(super) fn is_stalled(&self, now: Instant) -> bool {
        let (Some(pinged_at), Some(round_trip)) = (self.pinged_at, self.round_trip) else {
            return false;
        };
        self.awaits_pong && now - pinged_at > 2 * round_trip + TUNNEL_PACKET_AGE_MAX
    }

    /// Returns whether to send a ping now.
    pub(super) fn poll_ping(&mut self, now: Instant) -> bool {
        let is_due = self
            .pinged_at
            .is_none_or(|at| !self.awaits_pong && now - at >= TUNNEL_PING_INTERVAL);
        if is_due {
            (self.pinged_at, self.awaits_pong) = (Some(now), true);
        }
        is_due
    }

    pub(super) fn on_pong(&mut self, now: Instant) {
        if let Some(pinged_at) = self.pinged_at.filter(|_| self.awaits_pong) {
            let sample = now - pinged_at;
            self.round_trip = Some((7 * self.round_trip.unwrap_or(sample) + sample) / 8);
            self.awaits_pong = false;
        }
    }
}
