//! Virtual clocks: each process has a monotonic clock with an offset and a drift from virtual time.
//! A clock may jump ahead, as after a suspend, but never goes back.

use synced_protocol::time::Micros;

/// The monotonic clock of one process.
#[derive(Debug, Clone, Copy)]
pub struct VirtualClock {
    /// The local time at `since`.
    base: Micros,
    since: Micros,
    drift_ppm: i64,
}

const MILLION: i64 = 1_000_000;

impl VirtualClock {
    /// A clock that shows `base` at virtual time `since`, and gains `drift_ppm` microseconds per
    /// second.
    #[must_use]
    pub const fn new(since: Micros, base: Micros, drift_ppm: i64) -> Self {
        Self {
            base,
            since,
            drift_ppm,
        }
    }

    /// The local time at virtual time `now`.
    #[must_use]
    pub const fn read(&self, now: Micros) -> Micros {
        let passed = now.since(self.since).0;
        // No overflow: runs take days at most, and the drift is below 10^6 ppm.
        let gained = passed.cast_signed() * self.drift_ppm / MILLION;
        Micros(self.base.0 + passed).shifted(gained)
    }

    /// Returns the first virtual time, starting at `now`, at which the clock shows at least
    /// `local`.
    #[must_use]
    pub const fn virtual_time_of(&self, now: Micros, local: Micros) -> Micros {
        let rate = MILLION + self.drift_ppm;
        let ahead = local.since(self.base).0.cast_signed();
        // ahead * MILLION / rate, without overflow.
        let longer = ahead / rate * MILLION + ahead % rate * MILLION / rate;
        let mut at = Micros(self.since.0 + longer.cast_unsigned());
        while self.read(at).0 < local.0 {
            at.0 += 1;
        }
        if at.0 < now.0 { now } else { at }
    }

    /// Jumps ahead.
    pub const fn jump(&mut self, now: Micros, by: Micros) {
        self.base = Micros(self.read(now).0 + by.0);
        self.since = now;
    }

    /// Changes the drift from `now` on.
    pub const fn set_drift(&mut self, now: Micros, drift_ppm: i64) {
        self.base = self.read(now);
        self.since = now;
        self.drift_ppm = drift_ppm;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn virtual_time_of_returns_the_first_instant_at_which_a_deadline_is_reached() {
        for drift_ppm in [-500, -1, 0, 3, 500] {
            let mut clock = VirtualClock::new(Micros(1_000), Micros(77), drift_ppm);
            clock.jump(Micros(5_000), Micros(123));
            for local in [4_100, 5_000, 90_001, 1_000_000_007].map(Micros) {
                let at = clock.virtual_time_of(Micros(5_000), local);
                assert!(clock.read(at) >= local, "{drift_ppm} {local:?}");
                let before = Micros(at.0 - 1);
                assert!(
                    at.0 == 5_000 || clock.read(before) < local,
                    "{drift_ppm} {local:?}"
                );
            }
        }
    }

    #[test]
    fn drift_accumulates_and_a_jump_persists() {
        let mut clock = VirtualClock::new(Micros::ZERO, Micros::ZERO, 200);
        assert_eq!(clock.read(Micros::from_secs(1)), Micros(1_000_200));
        clock.jump(Micros::from_secs(1), Micros(50));
        clock.set_drift(Micros::from_secs(1), 0);
        assert_eq!(clock.read(Micros::from_secs(2)), Micros(2_000_250));
    }
}
