//! Adaptive playout delay of a jitter buffer.

use std::{cmp::Reverse, collections::VecDeque};

use synced_protocol::time::Micros;

use crate::config::PlayoutConfig;

/// The length of the sliding window of arrivals.
pub const WINDOW: Micros = Micros::from_secs(4);
/// The maximum number of arrivals in the window: slightly more than [`WINDOW`] at 250 per second.
pub const ARRIVALS_MAX: usize = 1_024;
/// The minimum number of arrivals needed to recommend a delay.
pub const ARRIVALS_MIN: usize = 16;
/// The number of arrivals per discarded outlier. At least one outlier is always discarded, because
/// a single stall is not typical of the network.
pub const STALL_ONE_IN: usize = 500;
/// The buffer may be empty for 1/`LATE_TIME_ONE_IN` of the time.
pub const LATE_TIME_ONE_IN: u64 = 200;
/// The margin added for the time between an arrival and the frame that shows it.
pub const MARGIN: Micros = Micros(1_500);
/// How often the delay is recomputed.
pub const CHECK_INTERVAL: Micros = Micros::from_millis(50);
/// The smallest increase that is reported.
pub const RISE_MIN: Micros = Micros(500);
/// The delay decreases only after a shorter delay has been sufficient for this long.
pub const FALL_DELAY: Micros = Micros::from_secs(2);
/// Timestamps that differ by at most this belong to one frame of the sender. A teleport mark shifts
/// a timestamp slightly.
const SAME_FRAME: Micros = Micros(4);

/// Recommends a playout delay for one player's streams.
///
/// The *lateness* of an arrival is the time from the previous newest timestamp to that arrival. If
/// the lateness exceeds the delay, the buffer was empty for the excess time. That time counts once,
/// however many datagrams were waited for. The recommended delay keeps the buffer empty for less
/// than 1/[`LATE_TIME_ONE_IN`] of the time, ignoring stalls, and adds a margin. It increases
/// immediately, and decreases once a noticeably shorter delay has been sufficient for
/// [`FALL_DELAY`].
#[derive(Debug)]
pub struct PlayoutDelay {
    config: PlayoutConfig,
    /// The time and lateness of each arrival, oldest first.
    arrivals: VecDeque<(Micros, Micros)>,
    waits: Vec<Wait>,
    next_check_at: Micros,
    delay: Option<Micros>,
    jitter: Micros,
    /// The start of the period in which a shorter delay has been sufficient, and the longest delay
    /// needed in that period.
    lower_since: Option<(Micros, Micros)>,
}

/// A period in which the same data was the oldest that had not arrived. The times are in
/// microseconds, and have 32 bits because every remote player has a list of waits.
#[derive(Debug, Clone, Copy)]
struct Wait {
    /// The lateness at the end of the period.
    lateness: u32,
    length: u32,
}

impl Wait {
    /// Creates a wait that lasts for its whole lateness.
    fn new(lateness: Micros) -> Self {
        let lateness = u32::try_from(lateness.0).unwrap_or(u32::MAX);
        Self {
            lateness,
            length: lateness,
        }
    }
}

impl PlayoutDelay {
    /// Creates an estimator that has no recommendation yet.
    #[must_use]
    pub fn new(config: PlayoutConfig) -> Self {
        Self {
            config,
            arrivals: VecDeque::with_capacity(ARRIVALS_MAX),
            waits: Vec::with_capacity(ARRIVALS_MAX),
            next_check_at: Micros::ZERO,
            delay: None,
            jitter: Micros::ZERO,
            lower_since: None,
        }
    }

    /// The recommended delay.
    #[must_use]
    pub const fn delay(&self) -> Option<Micros> {
        self.delay
    }

    /// The difference between the 99th percentile and the median of the lateness.
    #[must_use]
    pub const fn jitter(&self) -> Micros {
        self.jitter
    }

    /// Records that data from a moving stream arrived at `now` with this lateness. Returns the
    /// recommended delay if it has changed.
    pub fn arrived(&mut self, now: Micros, lateness: Micros) -> Option<Micros> {
        // A large frame takes many datagrams, and is as late as the last of them.
        let is_same_frame = |(at, before): &mut (Micros, Micros)| {
            (*at - *before).0.abs_diff((now - lateness).0) <= SAME_FRAME.0
        };
        self.arrivals.pop_back_if(is_same_frame);
        if self.arrivals.len() == ARRIVALS_MAX {
            self.arrivals.pop_front();
        }
        self.arrivals.push_back((now, lateness));
        if now < self.next_check_at || self.arrivals.len() < ARRIVALS_MIN {
            return None;
        }
        self.next_check_at = now + CHECK_INTERVAL;
        self.forget_before(now - WINDOW);
        let needed = self.needed(now)?;
        self.decide(now, needed)
    }

    fn forget_before(&mut self, time: Micros) {
        while self.arrivals.front().is_some_and(|(at, _)| *at < time) {
            self.arrivals.pop_front();
        }
    }

    /// Returns the delay that is sufficient for all but a small fraction of the time.
    fn needed(&mut self, now: Micros) -> Option<Micros> {
        let (started_at, _) = self.arrivals.front()?;
        // The first few arrivals would give a high estimate, which would take long to fall.
        let budget = now.since(*started_at).max(Micros(WINDOW.0 / 2)).0 / LATE_TIME_ONE_IN;
        self.jitter = self.measure_jitter();
        self.collect_waits();
        self.waits
            .sort_unstable_by_key(|wait| Reverse(wait.lateness));
        let stalls = (self.arrivals.len() / STALL_ONE_IN).max(1);
        let delay = smallest_delay(self.waits.get(stalls..)?, budget)? + MARGIN;
        Some(delay.min(self.config.delay_max).max(self.config.delay_min))
    }

    /// Returns the 99th percentile of the lateness minus its median.
    fn measure_jitter(&mut self) -> Micros {
        self.waits.clear();
        self.waits.extend(
            self.arrivals
                .iter()
                .map(|&(_, lateness)| Wait::new(lateness)),
        );
        let [late, usual] = [100, 2].map(|part| {
            let index = self.waits.len() / part;
            self.waits
                .select_nth_unstable_by_key(index, |wait| Reverse(wait.lateness))
                .1
                .lateness
        });
        Micros(u64::from(late - usual))
    }

    /// Divides the time up to the newest arrival into waits that do not overlap.
    fn collect_waits(&mut self) {
        self.waits.clear();
        let mut later: Option<(Micros, Micros)> = None;
        for &(at, lateness) in self.arrivals.iter().rev() {
            if let Some(((ended_at, since), wait)) = later.zip(self.waits.last_mut()) {
                if at - lateness >= since {
                    continue;
                }
                wait.length = wait.length.min(Wait::new(ended_at.since(at)).length);
            }
            later = Some((at, at - lateness));
            self.waits.push(Wait::new(lateness));
        }
    }

    fn decide(&mut self, now: Micros, needed: Micros) -> Option<Micros> {
        let Some(delay) = self.delay else {
            return self.recommend(needed);
        };
        if needed > delay {
            self.lower_since = None;
            let at_bound = needed == self.config.delay_max;
            let noticeable = needed >= delay + RISE_MIN || at_bound;
            return noticeable.then(|| self.recommend(needed)).flatten();
        }
        let (since, max) = self.lower_since.unwrap_or((now, needed));
        let max = max.max(needed);
        self.lower_since = Some((since, max));
        if now.since(since) < FALL_DELAY {
            return None;
        }
        self.lower_since = None;
        let fall = delay.since(max);
        (fall >= fall_min(delay))
            .then(|| self.recommend(max))
            .flatten()
    }

    fn recommend(&mut self, delay: Micros) -> Option<Micros> {
        self.delay = Some(delay);
        self.delay
    }
}

/// Returns the smallest delay with which the buffer is empty for at most `budget` microseconds in
/// total. `waits` must be in descending order of lateness.
fn smallest_delay(waits: &[Wait], budget: u64) -> Option<Micros> {
    let (mut short, mut enough) = (0_u32, waits.first()?.lateness);
    while short < enough {
        let delay = short.midpoint(enough);
        let late = waits.iter().take_while(|wait| wait.lateness > delay);
        let empty = late.map(|wait| u64::from((wait.lateness - delay).min(wait.length)));
        if empty.sum::<u64>() <= budget {
            enough = delay;
        } else {
            short = delay + 1;
        }
    }
    Some(Micros(enough.into()))
}

/// Returns the smallest decrease that is reported.
fn fall_min(delay: Micros) -> Micros {
    Micros(delay.0 / 10).max(Micros(1_000))
}

#[cfg(test)]
mod tests {
    use synced_testbed::{Purpose, Random};

    use super::*;

    const START: Micros = Micros::from_secs(1_000);
    const CONFIG: PlayoutConfig = PlayoutConfig {
        delay_min: Micros::from_millis(10),
        delay_max: Micros::from_millis(200),
    };

    struct DelayTest {
        delay: PlayoutDelay,
        now: Micros,
        random: Random,
        changes: Vec<(Micros, Micros)>,
    }

    impl DelayTest {
        fn new() -> Self {
            Self {
                delay: PlayoutDelay::new(CONFIG),
                now: START,
                random: Random::new(7, Purpose::Network),
                changes: Vec::new(),
            }
        }

        /// Simulates an arrival every 4 ms, with a lateness between `base` and `base + jitter`.
        fn run(&mut self, millis: u64, base: Micros, jitter: Micros) {
            for _ in 0..millis / 4 {
                self.now = self.now + Micros::from_millis(4);
                let lateness = base + Micros(self.random.between([0, jitter.0]));
                let changes = self.delay.arrived(self.now, lateness);
                self.changes.extend(changes.map(|delay| (self.now, delay)));
            }
        }

        fn recommended(&self) -> Micros {
            self.delay.delay().unwrap()
        }
    }

    const fn ms(millis: u64) -> Micros {
        Micros::from_millis(millis)
    }

    #[test]
    fn the_delay_converges_within_a_tenth_of_a_second() {
        let mut test = DelayTest::new();
        test.run(100, ms(20), ms(0));
        assert!((ms(20)..=ms(20) + MARGIN).contains(&test.recommended()));
        let mut test = DelayTest::new();
        test.run(10_000, ms(20), ms(20));
        let max = ms(40) + MARGIN;
        assert!(
            (ms(39)..=max).contains(&test.recommended()),
            "{:?}",
            test.delay
        );
    }

    #[test]
    fn only_frequent_stalls_change_the_delay() {
        let stalled = |every_ms| {
            let mut test = DelayTest::new();
            for _ in 0..10_000 / every_ms {
                test.run(every_ms, ms(20), ms(0));
                test.run(4, ms(120), ms(0));
            }
            test.recommended()
        };
        assert!(stalled(2_500) <= ms(20) + MARGIN);
        assert!(stalled(250) >= ms(100), "{:?}", stalled(250));
    }

    #[test]
    fn the_smallest_delay_within_the_budget_is_found() {
        let waits = [(90, 20), (50, 50), (50, 5), (10, 10)]
            .map(|(lateness, length)| Wait { lateness, length });
        for (budget, delay) in [(0, 90), (19, 71), (20, 50), (30, 45), (40, 35), (85, 0)] {
            assert_eq!(smallest_delay(&waits, budget), Some(Micros(delay)));
        }
        assert_eq!(smallest_delay(&[], 9), None);
    }

    #[test]
    fn a_stall_counts_once_however_many_datagrams_it_holds_up() {
        let mut delay = PlayoutDelay::new(CONFIG);
        let mut now = START;
        // Each frame takes twelve datagrams, and nothing arrives for 100 ms.
        for frame in 0..120 {
            let before = START + ms(16 * frame);
            now = now.max(before + ms(if frame == 40 { 118 } else { 18 }));
            for _ in 0..12 {
                now = now + Micros(100);
                let _ = delay.arrived(now, now - before);
                assert!(
                    delay.delay() <= Some(ms(20) + MARGIN),
                    "{frame}: {:?}",
                    delay.delay()
                );
            }
        }
        assert!(delay.delay() >= Some(ms(20)));
    }

    #[test]
    fn the_delay_rises_at_once_with_the_jitter_and_falls_slowly() {
        let mut test = DelayTest::new();
        test.run(5_000, ms(10), ms(2));
        let lower_since = test.recommended();
        assert!(lower_since <= ms(12) + MARGIN);
        test.run(400, ms(10), ms(30));
        assert!(test.recommended() >= ms(30), "{:?}", test.recommended());
        test.run(5_000, ms(10), ms(30));
        let rough = test.recommended();
        let gone = test.now;
        test.run(2_000, ms(10), ms(2));
        assert_eq!(test.recommended(), rough);
        test.run(10_000, ms(10), ms(2));
        assert!(test.recommended().0.abs_diff(lower_since.0) <= RISE_MIN.0);
        let fell = test.changes.iter().find(|(at, _)| *at > gone).unwrap();
        assert!(fell.0.since(gone) >= FALL_DELAY);
    }

    #[test]
    fn constant_jitter_changes_the_delay_only_a_few_times_a_minute() {
        let mut test = DelayTest::new();
        test.run(10_000, ms(15), ms(20));
        let before = test.changes.len();
        test.run(60_000, ms(15), ms(20));
        assert!(test.changes.len() - before <= 3, "{:?}", test.changes);
    }

    #[test]
    fn jitter_is_the_99th_percentile_of_the_lateness_minus_its_median() {
        let mut test = DelayTest::new();
        test.run(5_000, ms(15), ms(0));
        assert_eq!(test.delay.jitter(), ms(0));
        test.run(5_000, ms(15), ms(20));
        assert!(
            (ms(9)..=ms(11)).contains(&test.delay.jitter()),
            "{:?}",
            test.delay.jitter()
        );
    }

    #[test]
    fn the_delay_stays_within_its_limits() {
        let mut test = DelayTest::new();
        test.run(1_000, Micros(100), ms(0));
        assert_eq!(test.recommended(), CONFIG.delay_min);
        test.run(1_000, ms(700), ms(900));
        assert_eq!(test.recommended(), CONFIG.delay_max);
    }

    #[test]
    fn too_few_arrivals_give_no_recommendation() {
        let mut test = DelayTest::new();
        test.run(4 * (ARRIVALS_MIN as u64 - 1), ms(20), ms(5));
        assert_eq!(test.delay.delay(), None);
    }

    #[test]
    fn the_number_of_stored_arrivals_is_limited() {
        let mut test = DelayTest::new();
        let room = test.delay.arrivals.capacity();
        for _ in 0..100_000 {
            test.now = test.now + Micros(10);
            let _ = test.delay.arrived(test.now, ms(20));
        }
        assert_eq!(test.delay.arrivals.len(), ARRIVALS_MAX);
        assert_eq!(test.delay.arrivals.capacity(), room);
    }
}
