//! An election timeout that adapts to recent gaps in contact with live leaders.
//!
//! A leader or follower that is short of CPU time causes gaps in contact (silences) even though the
//! leader is alive. If silences are frequent, a follower raises its timeout above their recent
//! length before it campaigns or grants a pre-vote. Otherwise the configured timeout applies, so a
//! dead leader is replaced quickly. The follower promises the leader not to vote for the duration
//! of the timeout, and keeps the promise even if the timeout shrinks.

use synced_protocol::time::Micros;

use crate::config::RaftConfig;

/// A silence is remembered for one to two windows.
const WINDOW: Micros = Micros::from_secs(1);
/// The number of longest silences to ignore. A busy machine always has an outlier.
const IGNORED_SILENCES: u32 = 1;
/// The longest timeout, in ticks of the configured length. Longer silences count as this long.
const TICKS_MAX: usize = 64;

/// Clock rates may differ by 1/100, which is 100 times the drift of a quartz oscillator.
const DRIFT: u64 = 100;

/// Histogram of the silences of live leaders.
#[derive(Debug)]
pub(crate) struct AdaptiveTimeout {
    /// Counts of silences by length in ticks, for the current and previous windows.
    windows: [[u32; TICKS_MAX]; 2],
    /// The start of the current window.
    since: Micros,
}

impl Default for AdaptiveTimeout {
    fn default() -> Self {
        Self::new(Micros::ZERO)
    }
}

impl AdaptiveTimeout {
    pub(crate) const fn new(now: Micros) -> Self {
        Self {
            windows: [[0; TICKS_MAX]; 2],
            since: now,
        }
    }

    /// Records that a message from the leader arrived `silence` later than expected, but before
    /// this replica campaigned.
    pub(crate) fn record_silence(&mut self, now: Micros, silence: Micros, tick: Micros) {
        self.rotate(now);
        let ticks = usize::try_from(silence.0 / tick.0).unwrap_or(TICKS_MAX);
        self.windows[0][ticks.min(TICKS_MAX - 1)] += 1;
    }

    /// Returns the timeout in ticks, which is 1.5 times the longest silence that is not ignored,
    /// and at least `least`.
    pub(crate) fn ticks(&self, now: Micros, least: usize) -> usize {
        let windows = match now.since(self.since) {
            age if age < WINDOW => self.windows.as_slice(),
            age if age < WINDOW + WINDOW => &self.windows[..1],
            _ => return least,
        };
        let count = |ticks: usize| windows.iter().map(|window| window[ticks]).sum::<u32>();
        let mut longer = 0;
        let longest = (0..TICKS_MAX).rev().find(|ticks| {
            longer += count(*ticks);
            longer > IGNORED_SILENCES
        });
        let adapted = longest.map_or(0, |ticks| (ticks + 1) * 3 / 2);
        adapted.min(TICKS_MAX).max(least)
    }

    /// Returns the timeout in ticks of length `tick`, and at least `least`.
    pub(crate) fn ticks_of(
        &self,
        now: Micros,
        config: &RaftConfig,
        tick: Micros,
        least: usize,
    ) -> usize {
        let adapted = (self.ticks(now, 0) as u64 * config.tick.0).div_ceil(tick.0);
        least.max(adapted as usize)
    }

    /// Returns the tick length at which the configured election timeout lasts as long as this one.
    pub(crate) fn tick(&self, now: Micros, config: &RaftConfig) -> Micros {
        let ticks = self.ticks(now, config.election_ticks as usize);
        Micros(config.tick.0 * ticks as u64 / u64::from(config.election_ticks))
    }

    fn rotate(&mut self, now: Micros) {
        let age = now.since(self.since);
        if age < WINDOW {
            return;
        }
        let this = std::mem::replace(&mut self.windows[0], [0; TICKS_MAX]);
        let just_over = age < WINDOW + WINDOW;
        self.windows[1] = if just_over { this } else { [0; TICKS_MAX] };
        self.since = now;
    }
}

/// The maximum leader stickiness, on the replica's own clock. A replica also grants no votes for
/// this long after a restart.
pub(crate) fn stickiness_max(config: &RaftConfig) -> Micros {
    ticks_less_half(
        u64::from(config.election_ticks).max(TICKS_MAX as u64),
        config.tick,
    )
}

/// Returns half a tick less than a timeout. Another follower may have received the leader's message
/// that much earlier, and must get a vote when its timeout expires.
pub(crate) const fn ticks_less_half(ticks: u64, tick: Micros) -> Micros {
    Micros(tick.0 * ticks - tick.0 / 2)
}

/// Returns the time on the leader's clock until which a follower grants no votes, if it promised
/// `stickiness` in response to a message that was sent at `sent_at`.
pub(crate) fn promise_end(config: &RaftConfig, sent_at: Micros, stickiness: Micros) -> Micros {
    let stickiness = stickiness.min(stickiness_max(config));
    sent_at + (stickiness - Micros(stickiness.0.div_ceil(DRIFT)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICK: Micros = Micros::from_millis(1);
    const LEAST: usize = 5;

    fn timeout_after(silences: &[u64]) -> AdaptiveTimeout {
        let mut timeout = AdaptiveTimeout::new(Micros::ZERO);
        for silence in silences {
            timeout.record_silence(Micros::ZERO, Micros::from_millis(*silence), TICK);
        }
        timeout
    }

    #[test]
    fn a_single_long_silence_is_ignored_and_two_raise_the_timeout() {
        let few = [[20; IGNORED_SILENCES as usize].as_slice(), &[1; 500]].concat();
        assert_eq!(timeout_after(&few).ticks(Micros::ZERO, LEAST), LEAST);
        let more = [few, vec![9]].concat();
        assert_eq!(timeout_after(&more).ticks(Micros::ZERO, LEAST), 15);
    }

    #[test]
    fn the_timeout_stays_between_its_minimum_and_maximum() {
        assert_eq!(timeout_after(&[0; 100]).ticks(Micros::ZERO, LEAST), LEAST);
        let endless = timeout_after(&[u64::MAX / 1_000; 100]).ticks(Micros::ZERO, LEAST);
        assert_eq!(endless, TICKS_MAX);
    }

    #[test]
    fn silences_are_forgotten_after_two_windows() {
        let second = |seconds| Micros::from_secs(seconds);
        let mut timeout = timeout_after(&[9; 100]);
        assert_eq!(timeout.ticks(second(1), LEAST), 15);
        assert_eq!(timeout.ticks(second(2), LEAST), LEAST);
        timeout.record_silence(second(1), Micros::ZERO, TICK);
        assert_eq!(timeout.ticks(second(1), LEAST), 15);
        assert_eq!(timeout.ticks(second(2), LEAST), LEAST);
    }
}
