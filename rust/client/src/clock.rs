//! Clock synchronization: estimates session time by pinging the server.
//!
//! Each ping measures the offset between local time and session time in both directions. For each
//! direction, the recent measurement with the lowest delay is used, and the offset is the midpoint
//! of the two. The error is half the difference between the two minimum one-way delays, regardless
//! of jitter.
//!
//! Measurements can be several seconds old, during which the clocks drift apart. The drift rate is
//! measured over a minute and compensated.
//!
//! Session time never runs backwards. During the first second it may jump forward to a better
//! estimate. After that it slews: it runs up to [`SLEW_PPM_MAX`] faster or slower than the local
//! clock, and converges in about [`SLEW_TIME`]. Hand velocities, which are measured in session
//! time, are therefore barely affected.

mod drift;

use synced_protocol::{live::Pong, time::Micros};

use self::drift::DriftEstimator;
use crate::event::ClockEstimate;

/// The maximum slew rate of session time, in parts per million.
pub const SLEW_PPM_MAX: u64 = 10_000;
/// The minimum slew rate until session time has converged, in parts per million.
pub const SLEW_PPM_MIN: u64 = 500;
/// The time in which session time converges, within the limits of the slew rate.
pub const SLEW_TIME: Micros = Micros::from_secs(2);
/// The length of the initial phase, in which pings are frequent and session time may jump forward.
pub const BURST: Micros = Micros::from_secs(1);
/// The ping interval during the initial phase.
pub const PING_INTERVAL_BURST: Micros = Micros::from_millis(50);
/// The ping interval after recent jitter, when more samples are needed to find the minimum delay.
pub const PING_INTERVAL_JITTER: Micros = Micros::from_millis(125);
/// The ping interval when there is no jitter.
pub const PING_INTERVAL: Micros = Micros::from_millis(500);
/// A round trip counts as jitter if it exceeds the fastest round trip by this much.
pub const JITTER_MIN: Micros = Micros(1_000);
/// After a reconnection, session time slews instead of jumping if the difference is smaller than
/// this. It is the amount that [`SLEW_PPM_MAX`] corrects in [`SLEW_TIME`].
pub const JUMP_MIN: Micros = Micros(SLEW_TIME.0 * SLEW_PPM_MAX / 1_000_000);
/// After a reconnection, session time steps back if the server is behind by more than this. Slewing
/// would take a hundred times as long, while the server drops this client's live data.
pub const STEP_BACK_MIN: Micros = Micros::from_millis(250);
/// The smallest offset change that is reported, in microseconds.
pub const REPORT_STEP_US: u64 = 100;

/// The maximum age of a measurement. In this time, two clocks that differ by 20 ppm drift apart by
/// 160 µs.
const SAMPLE_AGE_MAX: Micros = Micros::from_secs(8);
/// The number of measurements over which the minimum is taken.
const WINDOW: usize = 64;
/// The maximum number of outstanding pings. Pongs for older pings are ignored.
const PINGS_REMEMBERED: usize = 32;

/// The client's side of the clock synchronization.
#[derive(Debug)]
pub struct ClockSync {
    slew: OffsetSlew,
    samples: Ring<PingSample, WINDOW>,
    pings: Ring<Micros, PINGS_REMEMBERED>,
    drift: DriftEstimator,
    started_at: Micros,
    /// Whether session time may jump forward during the initial phase.
    may_jump: bool,
    /// Whether the next pong is the first after a reconnection.
    may_step_back: bool,
    next_ping_at: Micros,
    /// The time of the most recent round trip with jitter.
    jitter_seen_at: Option<Micros>,
    /// The shortest recent round trip when the last pong arrived.
    round_trip: Option<Micros>,
    last_reported: Option<ClockEstimate>,
}

/// The apparent one-way delays of a ping. The clock offset is added to the forward delay and
/// subtracted from the return delay.
#[derive(Debug, Clone, Copy, PartialEq)]
struct PingSample {
    /// Local time of the pong.
    at: Micros,
    forward_us: i64,
    return_us: i64,
}

impl ClockSync {
    /// Starts from the `session_time` in a message that arrived at `now`. This initial estimate
    /// lags by the message's one-way delay.
    #[must_use]
    pub fn new(now: Micros, session_time: Micros) -> Self {
        Self {
            slew: OffsetSlew::constant(now, session_time.offset_from(now)),
            samples: Ring::default(),
            pings: Ring::default(),
            drift: DriftEstimator::default(),
            started_at: now,
            may_jump: true,
            may_step_back: false,
            next_ping_at: now,
            jitter_seen_at: None,
            round_trip: None,
            last_reported: None,
        }
    }

    /// Restarts the measurement on a new connection, possibly to another server. Session time is
    /// continuous across servers, so it only jumps if the new server is ahead by more than
    /// [`JUMP_MIN`], or has restarted from its stored time and is behind by [`STEP_BACK_MIN`].
    pub fn restart(&mut self, now: Micros, session_time: Micros) {
        let offset_us = session_time.offset_from(now);
        (self.samples, self.round_trip) = (Ring::default(), None);
        self.pings = Ring::default();
        self.drift = DriftEstimator::default();
        self.started_at = now;
        self.next_ping_at = now;
        self.may_step_back = true;
        self.may_jump = is_far_ahead(offset_us, self.slew.offset_at(now));
        if self.may_jump {
            self.slew = OffsetSlew::constant(now, offset_us);
        }
    }

    /// The shortest recent round trip when the last pong arrived, or zero.
    pub(crate) fn last_round_trip(&self) -> Micros {
        self.round_trip.unwrap_or_default()
    }

    /// Converts local time to session time.
    #[must_use]
    pub fn session_time(&self, local: Micros) -> Micros {
        local.shifted(self.slew.offset_at(local))
    }

    /// Returns the timestamp for the next ping, if a ping is due.
    pub fn poll_ping(&mut self, now: Micros) -> Option<Micros> {
        if now < self.next_ping_at {
            return None;
        }
        self.next_ping_at = now + self.ping_interval(now);
        self.pings.push(now);
        Some(now)
    }

    /// Schedules an immediate ping, and returns the expected round-trip time if it is known.
    pub fn ping_now(&mut self, now: Micros) -> Option<Micros> {
        self.next_ping_at = now;
        Some(self.best(now)?.round_trip())
    }

    /// Handles a pong. Returns `false` if it matches no recent ping or its timestamps are
    /// inconsistent.
    pub fn handle_pong(&mut self, now: Micros, pong: &Pong) -> bool {
        let Some(sample) = measure(now, pong) else {
            return false;
        };
        if !self.pings.forget(&pong.ping_sent_at) {
            return false;
        }
        self.samples.push(sample);
        // No delay can make the forward time smaller than the true offset.
        let lead_us = self.slew.offset_at(now).saturating_sub(sample.forward_us);
        if std::mem::take(&mut self.may_step_back) && lead_us > STEP_BACK_MIN.0.cast_signed() {
            self.slew = OffsetSlew::constant(now, sample.offset_us());
        }
        if let Some(best) = self.best(now) {
            self.round_trip = Some(best.round_trip());
            if sample.round_trip() > best.round_trip() + JITTER_MIN {
                self.jitter_seen_at = Some(now);
            }
            // The minimum is not reliable until the window is full.
            if now.since(self.started_at) >= SAMPLE_AGE_MAX {
                self.drift.learn(now, best.offset_us());
            }
            self.steer(now, best);
        }
        true
    }

    /// Returns the shortest recent time from here to the server, as session time measures it.
    pub(crate) fn uplink(&self) -> Micros {
        Micros(self.round_trip.unwrap_or_default().0 / 2)
    }

    /// Returns the estimate if it has changed significantly since it was last reported.
    pub fn poll_estimate(&mut self, now: Micros) -> Option<ClockEstimate> {
        let estimate = ClockEstimate {
            offset_us: self.slew.offset_at(now),
            round_trip: self.round_trip?,
        };
        if self
            .last_reported
            .is_some_and(|last_reported| !is_worth_reporting(last_reported, estimate))
        {
            return None;
        }
        self.last_reported = Some(estimate);
        Some(estimate)
    }

    /// Returns the time of the next poll.
    #[must_use]
    pub fn poll_deadline(&self, now: Micros) -> Micros {
        if self.slew.offset_at(now) == self.slew.target_us {
            return self.next_ping_at;
        }
        let step = Micros(REPORT_STEP_US * 1_000_000 / self.slew.ppm);
        self.next_ping_at.min(now + step)
    }

    fn ping_interval(&self, now: Micros) -> Micros {
        let is_jittery = self
            .jitter_seen_at
            .is_some_and(|jitter_seen_at| now.since(jitter_seen_at) <= SAMPLE_AGE_MAX);
        if now.since(self.started_at) < BURST {
            PING_INTERVAL_BURST
        } else if is_jittery {
            PING_INTERVAL_JITTER
        } else {
            PING_INTERVAL
        }
    }

    /// Returns the minimum delay in each direction, corrected for the drift since it was measured.
    fn best(&self, now: Micros) -> Option<PingSample> {
        let lately = || {
            let samples = self.samples.iter();
            samples.filter(|sample| now.since(sample.at) <= SAMPLE_AGE_MAX)
        };
        let rate = self.drift.rate();
        let forward =
            |sample: &PingSample| sample.forward_us + rate.growth_us(now.since(sample.at));
        let backward =
            |sample: &PingSample| sample.return_us - rate.growth_us(now.since(sample.at));
        Some(PingSample {
            at: now,
            forward_us: lately().map(forward).min()?,
            return_us: lately().map(backward).min()?,
        })
    }

    fn steer(&mut self, now: Micros, best: PingSample) {
        let (offset_us, target_us) = (self.slew.offset_at(now), best.offset_us());
        let young = now.since(self.started_at) < BURST;
        let may_jump = self.may_jump || is_far_ahead(target_us, offset_us);
        self.slew = if young && may_jump && target_us > offset_us {
            OffsetSlew::constant(now, target_us)
        } else if young && !self.may_jump && best.allows(offset_us) {
            // The few new measurements are consistent with the previous, more accurate estimate.
            OffsetSlew::constant(now, offset_us)
        } else {
            OffsetSlew::slewing(now, offset_us, target_us)
        };
    }
}

/// The offset as a function of time. It slews from one value to another at a constant rate.
#[derive(Debug, Clone, Copy)]
struct OffsetSlew {
    from: Micros,
    offset_us: i64,
    target_us: i64,
    /// The slew rate in parts per million.
    ppm: u64,
}

impl OffsetSlew {
    const fn constant(from: Micros, offset_us: i64) -> Self {
        Self {
            from,
            offset_us,
            target_us: offset_us,
            ppm: SLEW_PPM_MIN,
        }
    }

    fn slewing(from: Micros, offset_us: i64, target_us: i64) -> Self {
        let way = target_us.abs_diff(offset_us).saturating_mul(1_000_000);
        Self {
            from,
            offset_us,
            target_us,
            ppm: (way / SLEW_TIME.0).clamp(SLEW_PPM_MIN, SLEW_PPM_MAX),
        }
    }

    fn offset_at(&self, local: Micros) -> i64 {
        let way = self.target_us.saturating_sub(self.offset_us);
        let max = local.since(self.from).0.saturating_mul(self.ppm) / 1_000_000;
        let max = i64::try_from(max).unwrap_or(i64::MAX);
        self.offset_us.saturating_add(way.clamp(-max, max))
    }
}

impl PingSample {
    const fn offset_us(self) -> i64 {
        (self.forward_us - self.return_us) / 2
    }

    /// Whether an offset is consistent with the measured delays.
    const fn allows(self, offset_us: i64) -> bool {
        -self.return_us <= offset_us && offset_us <= self.forward_us
    }

    const fn round_trip(self) -> Micros {
        Micros((self.forward_us + self.return_us).unsigned_abs())
    }
}

const fn is_far_ahead(target_us: i64, offset_us: i64) -> bool {
    target_us.saturating_sub(offset_us) > JUMP_MIN.0.cast_signed()
}

/// Implements NTP's on-wire protocol (RFC 5905, section 8), with a separate delay for each
/// direction. Returns `None` if the pong's timestamps are inconsistent.
fn measure(now: Micros, pong: &Pong) -> Option<PingSample> {
    let way = |from: Micros, to: Micros| i64::try_from(i128::from(to.0) - i128::from(from.0)).ok();
    let forward_us = way(pong.ping_sent_at, pong.received_at)?;
    let return_us = way(pong.sent_at, now)?;
    let at_leader = pong.sent_at.0.checked_sub(pong.received_at.0);
    let round_trip = forward_us.checked_add(return_us).filter(|trip| *trip >= 0);
    // Ensure that the difference between two delays cannot overflow.
    let is_sane = |way: i64| way.unsigned_abs() <= i64::MAX.unsigned_abs() / 4;
    let is_valid =
        at_leader.is_some() && round_trip.is_some() && is_sane(forward_us) && is_sane(return_us);
    is_valid.then_some(PingSample {
        at: now,
        forward_us,
        return_us,
    })
}

fn is_worth_reporting(last_reported: ClockEstimate, estimate: ClockEstimate) -> bool {
    let moved = last_reported.offset_us.abs_diff(estimate.offset_us) >= REPORT_STEP_US;
    let round_trip = last_reported.round_trip.0.abs_diff(estimate.round_trip.0);
    moved || round_trip * 10 > last_reported.round_trip.0
}

/// A ring buffer of the latest `N` items.
#[derive(Debug)]
struct Ring<T, const N: usize> {
    items: [Option<T>; N],
    next: usize,
}

impl<T: Copy + PartialEq, const N: usize> Default for Ring<T, N> {
    fn default() -> Self {
        Self {
            items: [None; N],
            next: 0,
        }
    }
}

impl<T: Copy + PartialEq, const N: usize> Ring<T, N> {
    fn push(&mut self, item: T) {
        self.items[self.next] = Some(item);
        self.next = (self.next + 1) % N;
    }

    fn iter(&self) -> impl Iterator<Item = &T> {
        self.items.iter().flatten()
    }

    /// Removes an item, and returns whether it was present.
    fn forget(&mut self, item: &T) -> bool {
        let index = self
            .items
            .iter_mut()
            .find(|index| index.as_ref() == Some(item));
        index.and_then(Option::take).is_some()
    }
}

#[cfg(test)]
mod tests;
