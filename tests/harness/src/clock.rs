//! The monotonic clock (`CLOCK_MONOTONIC`), which all processes of a machine share.

use std::{
    ops::Add,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use rustix::{
    thread::clock_nanosleep_absolute,
    time::{ClockId, Timespec, clock_gettime},
};

const A_SECOND: u64 = 1_000_000_000;

/// Nanoseconds on the monotonic clock (`CLOCK_MONOTONIC`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Nanos(pub u64);

impl Nanos {
    /// Returns the seconds since `earlier`, or 0 if `earlier` is later.
    #[must_use]
    pub const fn seconds_since(self, earlier: Self) -> f64 {
        self.0.saturating_sub(earlier.0) as f64 / A_SECOND as f64
    }

    /// Converts to Unix time in microseconds, assuming that the wall clock is not adjusted. This
    /// equals session time if the leader runs on this machine.
    #[must_use]
    pub fn unix_micros(self) -> u64 {
        unix_nanos().wrapping_add(self.0).wrapping_sub(now().0) / 1_000
    }

    /// Converts from Unix time in microseconds, assuming that the wall clock is not adjusted.
    #[must_use]
    pub fn from_unix_micros(micros: u64) -> Self {
        Self(
            (micros * 1_000)
                .wrapping_add(now().0)
                .wrapping_sub(unix_nanos()),
        )
    }
}

impl Add<Duration> for Nanos {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0 + u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX))
    }
}

/// Returns the current time.
#[must_use]
pub fn now() -> Nanos {
    let Timespec { tv_sec, tv_nsec } = clock_gettime(ClockId::Monotonic);
    Nanos(tv_sec.cast_unsigned() * A_SECOND + tv_nsec.cast_unsigned())
}

/// Returns the first future time that is a whole number of intervals after `deadline`.
#[must_use]
pub fn next_deadline(deadline: Nanos, interval: Nanos) -> Nanos {
    let missed = now().0.saturating_sub(deadline.0) / interval.0;
    Nanos(deadline.0 + (missed + 1) * interval.0)
}

/// Sleeps until `deadline`. Returns immediately if it has passed.
pub fn sleep_until(deadline: Nanos) {
    let until = Timespec {
        tv_sec: (deadline.0 / A_SECOND).cast_signed(),
        tv_nsec: (deadline.0 % A_SECOND).cast_signed(),
    };
    // If a signal interrupts the sleep, the caller simply continues with its next deadline.
    let _ = clock_nanosleep_absolute(ClockId::Monotonic, &until);
}

fn unix_nanos() -> u64 {
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    u64::try_from(since.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sleep_ends_after_its_deadline() {
        let deadline = now() + Duration::from_millis(5);
        sleep_until(deadline);
        assert!(now() >= deadline);
    }

    #[test]
    fn passed_deadlines_are_skipped() {
        let (interval, now) = (Nanos(1_000_000), now());
        let first = Nanos(now.0 - 3_500_000);
        let next = next_deadline(first, interval);
        assert!(next > now && (next.0 - first.0).is_multiple_of(interval.0));
    }

    #[test]
    fn unix_time_conversion_round_trips() {
        let at = now();
        let back = Nanos::from_unix_micros(at.unix_micros());
        assert!(back.0.abs_diff(at.0) < 1_000_000, "{back:?} {at:?}");
    }
}
