//! Notices that the process has not run for a while, as when a headset sleeps.

use synced_protocol::time::Micros;

use crate::limits::IDLE_TIMEOUT;

/// Compares both clocks between two turns. The monotonic clock stands still while Android sleeps,
/// so QUIC's timers alone would not notice that the server has long closed the connection.
#[derive(Debug, Default)]
pub(super) struct SleepDetector {
    /// The local time and the system time of the last turn.
    last_turn: Option<(Micros, Micros)>,
    has_slept: bool,
}

impl SleepDetector {
    /// Records a turn. A system time that is set forward costs only a reconnection.
    pub(super) fn on_turn(&mut self, now: Micros, unix_now: Micros) {
        if let Some((local, unix)) = self.last_turn.replace((now, unix_now)) {
            let pause = now.since(local).max(unix_now.since(unix));
            self.has_slept |= u128::from(pause.0) >= IDLE_TIMEOUT.as_micros();
        }
    }

    /// Returns whether there was a sleep since the last call.
    pub(super) fn take(&mut self) -> bool {
        std::mem::take(&mut self.has_slept)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_pause_on_either_clock_is_one_sleep() {
        for (local_s, unix_s, expected) in [(1, 1, false), (6, 6, true), (0, 6, true), (6, 0, true)]
        {
            let mut detector = SleepDetector::default();
            detector.on_turn(Micros::from_secs(10), Micros::from_secs(100));
            detector.on_turn(
                Micros::from_secs(10 + local_s),
                Micros::from_secs(100 + unix_s),
            );
            assert_eq!((detector.take(), detector.take()), (expected, false));
        }
    }
}
