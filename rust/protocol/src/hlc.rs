//! Hybrid logical clocks (Kulkarni et al., 2014): timestamps close to wall time that respect
//! causality.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::time::Micros;

/// 52 bits of microseconds since the Unix epoch (until the year 2112), then a 12-bit counter.
#[derive(
    Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct HlcTimestamp(pub u64);

const LOGICAL_BITS: u32 = 12;
const MAX_PHYSICAL_US: u64 = (1 << (64 - LOGICAL_BITS)) - 1;

impl HlcTimestamp {
    /// The earliest timestamp.
    pub const ZERO: Self = Self(0);

    /// Returns the first timestamp of the given microsecond, which is clamped to 52 bits.
    #[must_use]
    pub const fn from_physical(physical: Micros) -> Self {
        let micros = if physical.0 > MAX_PHYSICAL_US {
            MAX_PHYSICAL_US
        } else {
            physical.0
        };
        Self(micros << LOGICAL_BITS)
    }

    /// The physical part, in session time.
    #[must_use]
    pub const fn physical(self) -> Micros {
        Micros(self.0 >> LOGICAL_BITS)
    }

    /// The logical part: a counter within the microsecond.
    #[must_use]
    pub const fn logical(self) -> u16 {
        (self.0 & ((1 << LOGICAL_BITS) - 1)) as u16
    }
}

impl fmt::Display for HlcTimestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.physical().0, self.logical())
    }
}

/// A remote timestamp is further ahead of the local wall clock than `max_offset`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "a remote timestamp is {} us ahead of the local clock, but the limit is {} us",
    .ahead.0, .max_offset.0
)]
pub struct ClockAhead {
    /// The amount by which the timestamp is ahead.
    pub ahead: Micros,
    /// The largest lead that is allowed.
    pub max_offset: Micros,
}

/// The hybrid logical clock of one process. Each new timestamp is greater than every timestamp
/// issued or observed before.
#[derive(Debug, Clone)]
pub struct HlcClock {
    latest: HlcTimestamp,
    max_offset: Micros,
}

impl HlcClock {
    /// Creates a clock that rejects remote timestamps more than `max_offset` ahead of the local
    /// wall clock.
    #[must_use]
    pub const fn new(max_offset: Micros) -> Self {
        Self {
            latest: HlcTimestamp::ZERO,
            max_offset,
        }
    }

    /// Timestamps a local event at wall time `wall`. After 4,095 events in one microsecond the
    /// counter carries over into the next.
    pub fn now(&mut self, wall: Micros) -> HlcTimestamp {
        let physical = HlcTimestamp::from_physical(wall);
        self.latest = physical.max(HlcTimestamp(self.latest.0.saturating_add(1)));
        self.latest
    }

    /// Timestamps a local event when the wall time is unknown. Returns the successor of
    /// [`latest`](Self::latest).
    pub fn after_latest(&mut self) -> HlcTimestamp {
        self.now(Micros::ZERO)
    }

    /// The greatest timestamp issued or observed.
    #[must_use]
    pub const fn latest(&self) -> HlcTimestamp {
        self.latest
    }

    /// Observes a committed timestamp. The offset is not checked, because a majority of servers has
    /// accepted the timestamp.
    pub fn adopt(&mut self, certain: HlcTimestamp) {
        self.latest = self.latest.max(certain);
    }

    /// Observes a timestamp from a message.
    ///
    /// # Errors
    /// Returns [`ClockAhead`] and leaves the clock unchanged if `remote` is too far ahead of
    /// `wall`.
    pub fn observe(&mut self, remote: HlcTimestamp, wall: Micros) -> Result<(), ClockAhead> {
        let ahead = remote.physical().since(wall);
        if ahead > self.max_offset {
            return Err(ClockAhead {
                ahead,
                max_offset: self.max_offset,
            });
        }
        self.latest = self.latest.max(remote);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const OFFSET: Micros = Micros::from_millis(500);

    #[test]
    fn timestamps_grow_when_the_wall_clock_stops_or_goes_back() {
        let mut clock = HlcClock::new(OFFSET);
        let walls = [10, 10, 3, 11].map(Micros);
        let stamps = walls.map(|wall| clock.now(wall));
        assert!(stamps.is_sorted_by(|a, b| a < b), "{stamps:?}");
        assert_eq!(stamps[3], HlcTimestamp::from_physical(Micros(11)));
    }

    #[test]
    fn a_full_counter_carries_into_the_next_microsecond() {
        let mut clock = HlcClock::new(OFFSET);
        let last = (0..5_000).map(|_| clock.now(Micros(1))).last();
        assert_eq!(last.map(|stamp| stamp.physical()), Some(Micros(2)));
    }

    #[test]
    fn a_timestamp_too_far_ahead_is_refused_and_changes_nothing() {
        let mut clock = HlcClock::new(OFFSET);
        let far = HlcTimestamp::from_physical(Micros(1_000) + OFFSET + Micros(1));
        assert!(clock.observe(far, Micros(1_000)).is_err());
        assert_eq!(clock.now(Micros(1_000)).physical(), Micros(1_000));
    }

    #[test]
    fn a_committed_timestamp_is_always_accepted_and_later_timestamps_exceed_it() {
        let mut clock = HlcClock::new(OFFSET);
        let certain = HlcTimestamp::from_physical(Micros::from_secs(1_000));
        clock.adopt(certain);
        assert_eq!(clock.after_latest(), HlcTimestamp(certain.0 + 1));
        clock.adopt(HlcTimestamp::ZERO);
        assert_eq!(clock.latest(), HlcTimestamp(certain.0 + 1));
    }

    proptest! {
        #[test]
        fn a_timestamp_is_later_than_all_observed_timestamps(
            wall in 0..1u64 << 50, ahead in 0..OFFSET.0, later in 0..1u64 << 50,
        ) {
            let mut clock = HlcClock::new(OFFSET);
            let remote = HlcTimestamp::from_physical(Micros(wall + ahead));
            prop_assert!(clock.observe(remote, Micros(wall)).is_ok());
            prop_assert!(clock.now(Micros(later)) > remote);
        }
    }
}
