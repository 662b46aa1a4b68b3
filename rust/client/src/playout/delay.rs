//! Adaptive playout delay of a jitter buffer.

use synced_protocol::time::Micros;

/// Arrivals are grouped into periods, so that the burst after a stall counts only once.
const PERIOD: Micros = Micros::from_millis(125);
/// A period of a slow stream lasts until it has this many arrivals.
const PERIOD_ARRIVALS_MIN: u64 = 4;
/// The number of periods from which the jitter is taken, which is three seconds.
const PERIODS: usize = 24;
/// The worst one in this many periods is ignored, because a stall is not typical of the network.
const STALL_ONE_IN: usize = 6;
/// The delay never exceeds what this many of the latest periods have needed.
const RECENT_PERIODS: usize = 9;
/// The margin added for the time between an arrival and the frame that shows it.
const MARGIN: Micros = Micros(1_000);
/// The smallest change that is reported.
const CHANGE_MIN: Micros = Micros(500);

/// The end of a stall that trackers bridge by prediction instead of waiting for it. With more, a
/// fast hand visibly slows down and leaps.
const BRIDGED_MAX: Micros = Micros::from_millis(20);
/// Jitter up to this is always waited for. That costs little, and covers repeated samples.
const AWAITED_MIN: Micros = Micros::from_millis(16);

/// How far in the past one player's live data is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlayoutDelays {
    /// The delay of trackers, and of what is attached to them. It never exceeds that of values.
    pub trackers: Micros,
    /// The delay of live values, including bodies.
    pub values: Micros,
}

/// What a stream shows while its next data is late.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WhenLate {
    /// A tracker has velocities, and is predicted.
    Continues,
    Stops,
}

/// Recommends a playout delay for some of a player's streams.
///
/// The *lateness* of an arrival is the time from the previous newest timestamp to that arrival. The
/// delay is the sum of two parts. The least lateness is that of the path, and is followed within
/// two periods in both directions. The jitter above it counts if it recurs.
///
/// On Wi-Fi, most arrivals are on time, and a few are late by a whole stall. Waiting for those
/// would make every frame late, so the delay covers a part of a stall if all streams continue.
#[derive(Debug)]
pub(crate) struct PlayoutDelay {
    max: Micros,
    /// The last `count` complete periods, newest first.
    periods: [Period; PERIODS],
    count: usize,
    /// The current period and its earliest end.
    open: Option<(Period, Micros)>,
    delay: Option<Micros>,
    jitter: Micros,
}

/// The range of the lateness within a period.
#[derive(Debug, Clone, Copy, Default)]
struct Period {
    least: Micros,
    most: Micros,
    sum: Micros,
    arrivals: u64,
    has_stopping_stream: bool,
}

impl PlayoutDelay {
    /// Creates an estimator that recommends at most `max`, and nothing before its first period
    /// ends.
    pub(crate) fn new(max: Micros) -> Self {
        Self {
            max,
            periods: Default::default(),
            count: 0,
            open: None,
            delay: None,
            jitter: Micros::ZERO,
        }
    }

    pub(crate) const fn delay(&self) -> Option<Micros> {
        self.delay
    }

    /// The range within which the lateness usually varies.
    pub(crate) const fn jitter(&self) -> Micros {
        self.jitter
    }

    /// Records that data from a moving stream arrived at `now` with this lateness.
    pub(crate) fn arrived(&mut self, now: Micros, lateness: Micros, when_late: WhenLate) {
        // Session time can step back after a failover.
        let ended = self.open.take_if(|(period, end)| {
            (now >= *end || end.since(now) > PERIOD) && period.arrivals >= PERIOD_ARRIVALS_MIN
        });
        if let Some((period, ..)) = ended {
            self.periods.rotate_right(1);
            self.periods[0] = period;
            self.count = PERIODS.min(self.count + 1);
            self.recommend();
        }
        let first = Period {
            least: lateness,
            ..Period::default()
        };
        let (period, _) = self.open.get_or_insert((first, now + PERIOD));
        (period.least, period.most) = (period.least.min(lateness), period.most.max(lateness));
        (period.sum, period.arrivals) = (period.sum + lateness, period.arrivals + 1);
        period.has_stopping_stream |= when_late == WhenLate::Stops;
    }

    fn recommend(&mut self) {
        let stalls = self.count.div_ceil(STALL_ONE_IN);
        let jitter = self.greatest(PERIODS, stalls, |period| period.most - period.least);
        let path = self.greatest(3, 1, |period| period.least);
        let recent = self.greatest(RECENT_PERIODS, 0, |period| period.most);
        self.jitter = jitter.min(recent - path);
        // The more the lateness varies, the less certain its estimate is. Lost packets cause
        // peaks of one height, which need no reserve.
        let peak = |ignored| self.greatest(PERIODS, ignored, |period| period.most - period.least);
        let reserve = Micros(self.jitter.0 / 8).min(peak(1) - peak(stalls + 1));
        let needed = (path + self.jitter + reserve + MARGIN - self.bridged()).min(self.max);
        let is_kept = |delay: &Micros| {
            needed.since(*delay) < CHANGE_MIN && delay.since(needed) < CHANGE_MIN + reserve
        };
        self.delay = self.delay.filter(is_kept).or(Some(needed));
    }

    /// Returns the part of the jitter that is left to prediction.
    fn bridged(&self) -> Micros {
        if self.periods.iter().any(|period| period.has_stopping_stream) {
            return Micros::ZERO;
        }
        // Jitter that affects all arrivals stays within three times its mean. Stalls exceed that.
        let mean = |period: Period| Micros(period.sum.0 / period.arrivals.max(1)) - period.least;
        let even = Micros(
            3 * self
                .greatest(RECENT_PERIODS, self.count.min(RECENT_PERIODS) / 2, mean)
                .0,
        );
        (self.jitter - even.max(AWAITED_MIN)).min(BRIDGED_MAX)
    }

    /// Returns the greatest value of the `latest` periods, apart from up to `ignored` greater ones.
    fn greatest(&self, latest: usize, ignored: usize, of: fn(Period) -> Micros) -> Micros {
        let values = &mut self.periods.map(of)[..latest.min(self.count)];
        *values
            .select_nth_unstable(values.len().saturating_sub(1 + ignored))
            .1
    }
}

#[cfg(test)]
mod tests {
    use synced_testbed::{Purpose, Random};

    use super::*;
    use crate::playout::delay_slew::DelaySlew;

    const INTERVAL: Micros = ms(10);
    /// The delay that a transit of 20 ms needs.
    const NORMAL: Micros = ms(31);

    const fn ms(millis: u64) -> Micros {
        Micros::from_millis(millis)
    }

    /// A stream over a link that keeps the order of its datagrams.
    struct Stream {
        estimator: PlayoutDelay,
        slew: DelaySlew,
        sent_at: Micros,
        now: Micros,
        random: Random,
        when_late: WhenLate,
        /// The total time for which the buffer was empty.
        empty: Micros,
    }

    impl Stream {
        fn settled() -> Self {
            let mut stream = Self {
                estimator: PlayoutDelay::new(ms(200)),
                slew: DelaySlew::new(ms(10)),
                sent_at: Micros::from_secs(1_000),
                now: Micros::ZERO,
                random: Random::new(7, Purpose::Network),
                when_late: WhenLate::Stops,
                empty: Micros::ZERO,
            };
            assert_eq!(stream.run(500, 20, 0), NORMAL);
            stream.run(4_000, 20, 0);
            stream
        }

        /// Returns the playout delay at the end. All arguments are in milliseconds.
        fn run(&mut self, span: u64, transit: u64, jitter: u64) -> Micros {
            for _ in 0..span / 10 {
                let (before, last) = (self.sent_at, self.now);
                self.sent_at = before + INTERVAL;
                let jitter = Micros(self.random.between([0, ms(jitter).0]));
                self.now = last.max(self.sent_at + ms(transit) + jitter);
                let missed = self.slew.shown_at(self.now).since(before);
                self.empty = self.empty + missed.min(self.now - last);
                self.estimator
                    .arrived(self.now, self.now - before, self.when_late);
                if let Some(delay) = self.estimator.delay() {
                    self.slew.aim(self.now, delay);
                }
            }
            self.slew.delay_at(self.now)
        }
    }

    #[test]
    fn a_single_stall_does_not_change_the_delay() {
        for stall in [50, 300, 2_000] {
            let mut stream = Stream::settled();
            stream.run(10, stall, 0);
            assert!((0..400).all(|_| stream.run(10, 20, 0) == NORMAL), "{stall}");
        }
    }

    #[test]
    fn the_delay_is_back_to_normal_two_seconds_after_any_disturbance() {
        for (span, transit, jitter) in [(1_000, 300, 0), (5_000, 150, 0), (5_000, 20, 150)] {
            let mut stream = Stream::settled();
            assert!(stream.run(span, transit, jitter) > ms(140));
            let after = stream.run(2_000 + transit + jitter, 20, 0);
            assert!(
                after <= NORMAL + ms(1),
                "{after:?} after {transit} + {jitter} ms"
            );
        }
    }

    #[test]
    fn recurring_bursts_are_covered_by_a_steady_delay() {
        let mut stream = Stream::settled();
        for burst in 0..200 {
            let pause = stream.random.between([100, 700]);
            stream.run(10, 50, 10);
            let delay = stream.run(pause, 20, 2);
            if burst < 10 {
                stream.empty = Micros::ZERO;
            } else {
                assert!((ms(58)..ms(78)).contains(&delay), "{delay:?}");
            }
        }
        // This is 0.5 % of the time.
        assert!(stream.empty < ms(400), "{:?}", stream.empty);
    }

    #[test]
    fn trackers_wait_for_even_jitter_but_only_for_a_part_of_a_stall() {
        let [values, trackers] = [WhenLate::Stops, WhenLate::Continues].map(|when_late| {
            let mut stream = Stream {
                when_late,
                ..Stream::settled()
            };
            for _ in 0..30 {
                stream.run(10, 60, 0);
                stream.run(290, 20, 0);
            }
            (stream.run(10, 20, 0), stream.run(5_000, 20, 30))
        });
        assert_eq!(trackers.0, values.0 - BRIDGED_MAX);
        assert!(values.1 - trackers.1 < ms(3), "{values:?} {trackers:?}");
    }

    #[test]
    fn the_delay_follows_jitter_within_a_second_up_to_its_limit() {
        let mut stream = Stream::settled();
        assert!((ms(52)..ms(72)).contains(&stream.run(1_000, 20, 30)));
        assert_eq!(stream.run(3_000, 700, 900), ms(200));
    }
}
