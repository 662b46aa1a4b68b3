//! Paces a thread with absolute deadlines. A late tick does not shift later deadlines, and missed
//! deadlines are skipped and counted.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use synced_protocol::time::Micros;

use super::{
    histogram::AtomicHistogram,
    monotonic_clock::{self, Nanos},
};

/// The default interval between samples.
pub(crate) const INTERVAL: Micros = Micros(1_000);

/// The thread's CPU time is read once in this many ticks.
const TICKS_PER_READING: u64 = 64;

/// A sequence of deadlines, one interval apart.
#[derive(Debug)]
struct Deadlines {
    interval: Nanos,
    next: Nanos,
}

impl Deadlines {
    /// Returns the next future deadline, and the number of deadlines missed before it.
    fn advance(&mut self, now: Nanos) -> (Nanos, u64) {
        let missed = (now - self.next).0 / self.interval.0;
        self.next = self.next + Nanos(self.interval.0 * (missed + 1));
        (self.next, missed)
    }
}

/// The counters of a paced thread. Any thread may read them.
#[derive(Debug, Default)]
pub(crate) struct PaceCounters {
    /// Deadlines that were met.
    pub ticks: AtomicU64,
    /// Deadlines that were missed.
    pub skipped: AtomicU64,
    /// The intervals between ticks.
    pub intervals: AtomicHistogram,
    /// The durations of each tick's work.
    pub work: AtomicHistogram,
    /// The thread's CPU time in microseconds, as last read.
    pub spent_us: AtomicU64,
}

/// Wakes a thread at each deadline.
#[derive(Debug)]
pub(crate) struct Pacer {
    deadlines: Deadlines,
    woken: Nanos,
}

impl Pacer {
    /// Starts with a tick at the current time.
    pub(crate) fn start(interval: Micros) -> Self {
        let now = monotonic_clock::now();
        Self {
            deadlines: Deadlines {
                interval: Nanos::from_micros(interval),
                next: now,
            },
            woken: now,
        }
    }

    /// The start of the current tick.
    pub(crate) const fn woken(&self) -> Nanos {
        self.woken
    }

    /// Ends the current tick, and sleeps until the next deadline.
    pub(crate) fn wait(&mut self, counters: &PaceCounters) {
        let done = monotonic_clock::now();
        let (deadline, missed) = self.deadlines.advance(done);
        counters.work.record((done - self.woken).as_micros());
        let ticks = counters.ticks.fetch_add(1, Relaxed);
        if ticks.is_multiple_of(TICKS_PER_READING) {
            let spent = monotonic_clock::thread_time().as_micros();
            counters.spent_us.store(spent.0, Relaxed);
        }
        counters.skipped.fetch_add(missed, Relaxed);
        monotonic_clock::sleep_until(deadline);
        let woken = monotonic_clock::now();
        counters.intervals.record((woken - self.woken).as_micros());
        self.woken = woken;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn deadlines() -> Deadlines {
        Deadlines {
            interval: Nanos(1_000),
            next: Nanos(10_000),
        }
    }

    #[test]
    fn a_late_tick_does_not_shift_the_deadlines_after_it() {
        let mut deadlines = deadlines();
        assert_eq!(deadlines.advance(Nanos(10_900)), (Nanos(11_000), 0));
        assert_eq!(deadlines.advance(Nanos(11_001)), (Nanos(12_000), 0));
    }

    #[test]
    fn missed_deadlines_are_skipped_and_counted() {
        let mut deadlines = deadlines();
        assert_eq!(deadlines.advance(Nanos(13_500)), (Nanos(14_000), 3));
        assert_eq!(deadlines.advance(Nanos(14_000)), (Nanos(15_000), 0));
    }

    #[test]
    fn an_early_tick_waits_for_the_next_deadline() {
        assert_eq!(deadlines().advance(Nanos(9_990)), (Nanos(11_000), 0));
    }

    #[test]
    fn every_deadline_is_either_met_or_skipped() {
        let counters = PaceCounters::default();
        let mut pacer = Pacer::start(INTERVAL);
        let begun = pacer.woken();
        for _ in 0..20 {
            pacer.wait(&counters);
        }
        let passed = counters.ticks.load(Relaxed) + counters.skipped.load(Relaxed);
        let at_least = Nanos(passed * Nanos::from_micros(INTERVAL).0);
        assert_eq!(counters.ticks.load(Relaxed), 20);
        assert!(pacer.woken() - begun >= at_least);
    }
}
