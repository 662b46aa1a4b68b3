//! Hides the late values of one stream by playing it behind the playout time for a while.

use synced_protocol::time::Micros;

use super::value_buffer::INTERPOLATION_SPAN_MAX;

/// The time constant with which a lag is removed.
const CATCH_UP: Micros = Micros::from_millis(80);
/// A small lag shrinks like a lag of this size, so that it ends. The stream then plays 25 % faster.
const SMALL_LAG: Micros = Micros::from_millis(20);

/// How far a stream is played behind its sender's playout time.
///
/// A stream stops when it runs out of values. Once the next value arrives, it continues from where
/// it stopped and catches up, so it never leaves the sender's path. A stream whose values are all
/// late, because it is sent less often than its sender's other streams, keeps its lag instead.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct StreamLag {
    /// The playout time of the last frame.
    played_at: Micros,
    lag: Micros,
    /// The part of the lag that is kept.
    kept: Micros,
    /// How late the previous value was.
    missed: Micros,
    /// Whether a value has arrived since the last frame. Values that arrive together are one event.
    has_arrived: bool,
}

impl StreamLag {
    /// Whether a value is late if it should have been shown from the session time `from`.
    pub(super) fn is_late(&self, from: Micros) -> bool {
        self.played_at > from
    }

    /// Records a value that continues the stream's motion from the session time `from`.
    pub(super) fn arrived(&mut self, from: Micros) {
        let missed = self.played_at.since(from);
        self.lag = self.lag.max(missed);
        if !std::mem::replace(&mut self.has_arrived, true) {
            let before = std::mem::replace(&mut self.missed, missed);
            self.kept = if before.min(missed) > Micros::ZERO {
                before.max(missed).min(INTERPOLATION_SPAN_MAX)
            } else {
                Micros::ZERO
            };
        }
    }

    /// Starts a frame with the playout time `shown_at`. Returns the session time to show.
    pub(super) fn advance(&mut self, shown_at: Micros) -> Micros {
        let passed = shown_at.since(std::mem::replace(&mut self.played_at, shown_at));
        self.has_arrived = false;
        let excess = self.lag.since(self.kept);
        if excess > Micros::ZERO {
            let caught_up = excess.max(SMALL_LAG).0.saturating_mul(passed.0) / CATCH_UP.0;
            self.lag = self.lag - excess.min(Micros(caught_up));
        }
        shown_at - self.lag
    }

    /// Removes the lag at once.
    pub(super) fn clear(&mut self) {
        *self = Self {
            played_at: self.played_at,
            ..Self::default()
        };
    }
}
