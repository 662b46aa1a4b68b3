//! Clock offsets to the other servers, and how certain session time is.
//!
//! Session time is the leader's. Every server measures its offset to all others, as NTP does. A follower adopts the leader's
//! session time, and continues from there when it becomes leader, so that no player's clock jumps. A server without enough
//! samples, or whose clock may have been set, is *not synced*: its timestamps follow the latest that it has seen, and not its
//! own clock.

use std::collections::VecDeque;

use synced_protocol::time::Micros;

use super::config::{CLOCK_STEP_MAX, DISAGREEMENT_MAX, PROBE_AGE_MAX, PROBES_MIN};
use crate::log_throttle::LogThrottle;

/// One measurement of the offset to another server's clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ClockSample {
    /// When the response arrived, in local time.
    pub(super) at: Micros,
    /// The round-trip time.
    pub(super) delay: Micros,
    /// The other's session time less local time, in microseconds, if both directions took equally long.
    pub(super) offset_us: i64,
    /// The other's wall clock less local time, likewise.
    pub(super) wall_offset_us: i64,
    /// Whether the other was certain of session time.
    pub(super) is_synced: bool,
}

impl ClockSample {
    /// The sample from a response that arrived at `now`.
    pub(super) const fn new(
        requested_at: Micros,
        now: Micros,
        session_time: Micros,
        wall: Micros,
        is_synced: bool,
    ) -> Self {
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

/// The latest samples of one peer. The one with the shortest round trip is the most accurate.
#[derive(Debug, Default)]
pub(super) struct PeerClock {
    samples: VecDeque<ClockSample>,
}

impl PeerClock {
    /// Adds a sample. A peer that has become synced, or is no longer, may have another session time: its older samples are
    /// dropped.
    pub(super) fn push(&mut self, sample: ClockSample) {
        let before = self.samples.back();
        if before.is_some_and(|before| before.is_synced != sample.is_synced) {
            self.clear();
        }
        self.samples.push_back(sample);
        let oldest = sample.at - PROBE_AGE_MAX;
        while self.samples.front().is_some_and(|first| first.at < oldest) {
            self.samples.pop_front();
        }
    }

    pub(super) fn clear(&mut self) {
        self.samples.clear();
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

/// How well this server knows session time.
#[derive(Debug)]
pub(super) struct ClusterClock {
    pub(super) max_offset: Micros,
    /// This server's wall clock less local time, in microseconds.
    pub(super) wall_offset_us: i64,
    /// How far the local clock has jumped ahead since session time was last certain.
    uncertainty: Micros,
    last_event_at: Option<Micros>,
    disagrees_since: Option<Micros>,
    pub(super) wall_off_since: Option<Micros>,
    /// For messages about others, and about their clocks.
    pub(super) peer_log: LogThrottle,
    /// For messages about this server's own clock.
    pub(super) own_log: LogThrottle,
}

impl ClusterClock {
    pub(super) fn new(max_offset: Micros, wall_offset_us: i64) -> Self {
        Self {
            max_offset,
            wall_offset_us,
            uncertainty: Micros::ZERO,
            last_event_at: None,
            disagrees_since: None,
            wall_off_since: None,
            peer_log: LogThrottle::default(),
            own_log: LogThrottle::default(),
        }
    }

    pub(super) const fn uncertainty(&self) -> Micros {
        self.uncertainty
    }

    /// Records the local time; returns how far it jumped ahead, if that is too far for normal operation. The driver passes the
    /// time every tick: the process was suspended, or the clock was set.
    pub(super) fn step(&mut self, now: Micros) -> Option<Micros> {
        let before = self.last_event_at.replace(now).unwrap_or(now);
        let step = now.since(before);
        if step <= CLOCK_STEP_MAX {
            return None;
        }
        self.uncertainty = self.uncertainty + step;
        Some(step)
    }

    /// Whether another server's session offset is possible, if this server's own is `offset_us`.
    pub(super) fn is_plausible(&self, sample_us: i64, offset_us: i64) -> bool {
        let ahead = sample_us.saturating_sub(offset_us);
        let (least, most) = (
            -signed(self.max_offset),
            signed(self.max_offset + self.uncertainty),
        );
        (least..=most).contains(&ahead)
    }

    /// Whether two offsets differ by no more than the configured maximum.
    pub(super) const fn are_close(&self, one_us: i64, other_us: i64) -> bool {
        one_us.abs_diff(other_us) <= self.max_offset.0
    }

    /// Whether the other server's wall clock is as close to this server's as it must be.
    pub(super) const fn has_close_wall_clock(&self, sample: &ClockSample) -> bool {
        self.are_close(sample.wall_offset_us, self.wall_offset_us)
    }

    /// From now on session time is certain.
    pub(super) const fn clear_uncertainty(&mut self) {
        self.uncertainty = Micros::ZERO;
    }

    /// Records whether more than half of the peers have another session time; returns whether that has lasted too long.
    pub(super) fn disagrees_for_long(&mut self, now: Micros, with_most: bool) -> bool {
        lasts_too_long(&mut self.disagrees_since, now, with_most)
    }

    /// Records whether this server's wall clock is wrong; returns whether that has lasted too long.
    pub(super) fn is_wall_off_for_long(&mut self, now: Micros, is_off: bool) -> bool {
        lasts_too_long(&mut self.wall_off_since, now, is_off)
    }
}

fn lasts_too_long(since: &mut Option<Micros>, now: Micros, is_so: bool) -> bool {
    if !is_so {
        *since = None;
        return false;
    }
    now.since(*since.get_or_insert(now)) >= DISAGREEMENT_MAX
}

const fn signed(span: Micros) -> i64 {
    span.0.cast_signed()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::config::LOG_THROTTLE_INTERVAL;

    const OFFSET_US: i64 = -200_000;

    fn sample(requested_at: u64, there_us: u64, back_us: u64) -> ClockSample {
        let session = Micros(requested_at + there_us).shifted(OFFSET_US);
        ClockSample::new(
            Micros(requested_at),
            Micros(requested_at + there_us + back_us),
            session,
            Micros::ZERO,
            true,
        )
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
    fn a_clock_jump_leaves_uncertainty_until_time_is_synced_again() {
        let mut clock = ClusterClock::new(Micros::from_millis(250), 0);
        clock.clear_uncertainty();
        let (start, step) = (Micros::from_secs(5), Micros::from_secs(10));
        assert_eq!(clock.step(start), None);
        assert_eq!(clock.step(start + CLOCK_STEP_MAX), None);
        assert_eq!(clock.step(start + CLOCK_STEP_MAX + step), Some(step));
        assert!(clock.is_plausible(signed(step), 0) && clock.is_plausible(0, 0));
        assert!(!clock.is_plausible(signed(step) + 250_001, 0) && !clock.is_plausible(-250_001, 0));
        clock.clear_uncertainty();
        assert!(!clock.is_plausible(signed(step), 0));
    }

    #[test]
    fn only_a_lasting_disagreement_counts() {
        let mut clock = ClusterClock::new(Micros::from_millis(250), 0);
        let start = Micros::from_secs(5);
        assert!(!clock.disagrees_for_long(start, true));
        assert!(!clock.disagrees_for_long(start + DISAGREEMENT_MAX - Micros(1), true));
        assert!(clock.disagrees_for_long(start + DISAGREEMENT_MAX, true));
        assert!(!clock.disagrees_for_long(start + DISAGREEMENT_MAX, false));
        assert!(!clock.disagrees_for_long(start + DISAGREEMENT_MAX, true));
    }

    #[test]
    fn each_kind_of_clock_trouble_is_logged_once_a_minute() {
        let mut clock = ClusterClock::new(Micros::from_millis(250), 0);
        let start = Micros::from_secs(5);
        assert!(clock.peer_log.allows(start) && clock.own_log.allows(start));
        let soon = start + LOG_THROTTLE_INTERVAL - Micros(1);
        assert!(!clock.peer_log.allows(soon) && !clock.own_log.allows(soon));
        let later = start + LOG_THROTTLE_INTERVAL;
        assert!(clock.own_log.allows(later) && clock.peer_log.allows(later));
    }
}
