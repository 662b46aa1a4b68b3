//! Measurements of the other servers' clocks.

use std::collections::VecDeque;

use synced_protocol::time::Micros;

use super::time_sync::TimeResponse;
use crate::cluster::config::{
    DISAGREEMENT_MAX, EAGER_PROBE_INTERVAL, EAGER_PROBES_MAX, PROBE_AGE_MAX, PROBE_INTERVAL,
    PROBES_MIN,
};

/// One measurement of the offset to another server's clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ClockSample {
    /// When the response arrived, in local time.
    pub(super) at: Micros,
    /// The round-trip time.
    pub(super) delay: Micros,
    /// The peer's session time minus local time, in microseconds, assuming symmetric delays.
    pub(super) offset_us: i64,
    /// The peer's wall clock minus local time, in microseconds, assuming symmetric delays.
    pub(super) wall_offset_us: i64,
    /// Whether the peer's clock was synchronized.
    pub(super) is_synced: bool,
}

impl ClockSample {
    /// The sample from a response that arrived at `now`.
    pub(super) const fn new(now: Micros, response: &TimeResponse) -> Self {
        let TimeResponse {
            requested_at,
            session_time,
            wall,
            is_synced,
        } = *response;
        let delay = now.since(requested_at);
        let between = Micros(requested_at.0 + delay.0 / 2);
        Self {
            at: now,
            delay,
            offset_us: session_time.offset_from(between),
            wall_offset_us: wall.offset_from(between),
            is_synced,
        }
    }
}

/// The latest samples from one peer. The sample with the shortest round trip is the most accurate.
#[derive(Debug, Default)]
pub(super) struct PeerClock {
    samples: VecDeque<ClockSample>,
    next_probe_at: Micros,
    probes_sent: usize,
}

impl PeerClock {
    /// Starts without samples. The first probe is due at once.
    pub(super) fn new(now: Micros) -> Self {
        Self {
            next_probe_at: now,
            ..Self::default()
        }
    }

    pub(super) const fn next_probe_at(&self) -> Micros {
        self.next_probe_at
    }

    /// Schedules the next probe. The first probes are sent in quick succession, so that a new
    /// server can accept players soon.
    pub(super) fn on_probe_sent(&mut self, now: Micros, is_synced: bool) {
        let eager_max = if is_synced {
            2 * PROBES_MIN
        } else {
            EAGER_PROBES_MAX
        };
        let is_eager = self.probes_sent < eager_max;
        self.probes_sent = self.probes_sent.saturating_add(1);
        self.next_probe_at = now
            + if is_eager {
                EAGER_PROBE_INTERVAL
            } else {
                PROBE_INTERVAL
            };
    }

    /// Adds a sample. A peer's session time can jump when it gains or loses synchronization, so its
    /// older samples are then dropped.
    pub(super) fn push(&mut self, sample: ClockSample) {
        let before = self.samples.back();
        if before.is_some_and(|before| before.is_synced != sample.is_synced) {
            self.samples.clear();
        }
        self.samples.push_back(sample);
        let oldest = sample.at - PROBE_AGE_MAX;
        while self.samples.front().is_some_and(|first| first.at < oldest) {
            self.samples.pop_front();
        }
    }

    /// The most accurate sample, or `None` while there are too few.
    pub(super) fn best(&self) -> Option<ClockSample> {
        if self.samples.len() < PROBES_MIN {
            return None;
        }
        let samples = self.samples.iter();
        samples.min_by_key(|sample| sample.delay).copied()
    }
}

/// The local time at which this server's clock began to disagree with most other clocks.
#[derive(Debug, Default)]
pub(super) struct Disagreement(Option<Micros>);

impl Disagreement {
    /// Records whether the clocks disagree now, and returns [`Self::has_lasted`].
    pub(super) fn update(&mut self, now: Micros, disagrees: bool) -> bool {
        self.0 = disagrees.then(|| self.0.unwrap_or(now));
        self.has_lasted(now)
    }

    /// Whether the disagreement has lasted for [`DISAGREEMENT_MAX`].
    pub(super) fn has_lasted(&self, now: Micros) -> bool {
        self.0
            .is_some_and(|since| now.since(since) >= DISAGREEMENT_MAX)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const OFFSET_US: i64 = -200_000;

    fn sample(requested_at: u64, there_us: u64, back_us: u64) -> ClockSample {
        let response = TimeResponse {
            requested_at: Micros(requested_at),
            session_time: Micros(requested_at + there_us).shifted(OFFSET_US),
            wall: Micros::ZERO,
            is_synced: true,
        };
        ClockSample::new(Micros(requested_at + there_us + back_us), &response)
    }

    #[test]
    fn on_a_symmetric_path_the_offset_is_exact_to_half_a_microsecond() {
        assert_eq!(sample(5_000_000, 700, 700).offset_us, OFFSET_US);
        assert_eq!(sample(5_000_000, 700, 701).offset_us, OFFSET_US);
    }

    #[test]
    fn too_few_or_too_old_samples_are_ignored() {
        let mut clock = PeerClock::default();
        for index in 0..PROBES_MIN as u64 {
            assert_eq!(clock.best(), None);
            clock.push(sample(1_000_000 + index, 10, 10));
        }
        assert!(clock.best().is_some());
        clock.push(sample(1_000_100 + PROBE_AGE_MAX.0, 10, 10));
        assert_eq!(clock.best(), None);
    }

    #[test]
    fn samples_from_before_a_peer_was_synced_are_dropped() {
        let mut clock = PeerClock::default();
        let unsure = |at| ClockSample {
            is_synced: false,
            ..sample(at, 1, 1)
        };
        (0..10).for_each(|index| clock.push(unsure(1_000_000 + index)));
        assert!(clock.best().is_some_and(|best| !best.is_synced));
        clock.push(sample(1_000_100, 10, 10));
        assert_eq!(clock.best(), None);
    }

    proptest! {
        #[test]
        fn the_best_samples_error_is_at_most_half_its_queueing_delay(
            waits in prop::collection::vec((0..50_000_u64, 0..50_000_u64), 5..40),
        ) {
            let mut clock = PeerClock::default();
            for (index, (there, back)) in (0..).zip(&waits) {
                clock.push(sample(1_000_000 + index * 20_000, 300 + there, 300 + back));
            }
            let least = waits.iter().map(|(there, back)| there + back).min().unwrap_or(0);
            let best = clock.best().map(|best| best.offset_us.abs_diff(OFFSET_US));
            prop_assert!(best.is_some_and(|wrong| wrong <= least / 2 + 1), "{best:?} of {least}");
        }
    }

    #[test]
    fn only_a_persistent_clock_disagreement_is_reported() {
        let mut clock = Disagreement::default();
        let start = Micros::from_secs(5);
        assert!(!clock.update(start, true));
        assert!(!clock.update(start + DISAGREEMENT_MAX - Micros(1), true));
        assert!(clock.update(start + DISAGREEMENT_MAX, true));
        assert!(!clock.update(start + DISAGREEMENT_MAX, false));
        assert!(!clock.update(start + DISAGREEMENT_MAX, true));
    }
}
