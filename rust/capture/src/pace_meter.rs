//! Measures the pace of capture threads, for monitors and statistics.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use serde_json::{Value, json};
use synced_protocol::{latency::LatencySummary, time::Micros};

use super::{
    histogram::HistogramSnapshot,
    monotonic_clock::{self, Nanos},
    pacing::PaceCounters,
};

/// The present pace is measured over about this long.
const WINDOW: Micros = Micros::from_secs(1);

/// The pace of a capture thread over the last second and since it began.
#[derive(Debug)]
pub(crate) struct PaceMeter {
    counters: Arc<PaceCounters>,
    earlier: CounterReading,
    recent: Pace,
}

/// The counters at some moment.
#[derive(Debug, Default)]
struct CounterReading {
    at: Option<Nanos>,
    ticks: u64,
    intervals: HistogramSnapshot,
}

/// The pace of a thread over some time.
#[derive(Debug, Default)]
struct Pace {
    /// Ticks a second.
    hz: f64,
    /// From one tick to the next.
    interval: LatencySummary,
}

impl PaceMeter {
    pub(crate) fn new(counters: Arc<PaceCounters>) -> Self {
        Self {
            counters,
            earlier: CounterReading::default(),
            recent: Pace::default(),
        }
    }

    /// Has to be called once a frame.
    pub(crate) fn update(&mut self) {
        let now = monotonic_clock::now();
        let since = self.earlier.at.map(|at| (now - at).as_micros());
        if since.is_some_and(|since| since < WINDOW) {
            return;
        }
        let moment = CounterReading {
            at: Some(now),
            ticks: self.counters.ticks.load(Relaxed),
            intervals: self.counters.intervals.snapshot(),
        };
        if let Some(since) = since {
            self.recent = Pace {
                hz: (moment.ticks - self.earlier.ticks) as f64 / since.as_secs_f64(),
                interval: moment.intervals.since(&self.earlier.intervals).summary(),
            };
        }
        self.earlier = moment;
    }

    /// Samples that were skipped since the thread started.
    pub(crate) fn skipped(&self) -> u64 {
        self.counters.skipped.load(Relaxed)
    }

    /// The statistics. `source` says what the thread samples.
    pub(crate) fn report(&self, source: &str) -> Value {
        let counters = &*self.counters;
        json!({
            "source": source,
            "hz": self.recent.hz,
            "interval": self.recent.interval,
            "ticks": counters.ticks.load(Relaxed),
            "skipped": counters.skipped.load(Relaxed),
            "processor_usec": counters.spent_us.load(Relaxed),
            "interval_since_start": counters.intervals.snapshot().summary(),
            "work_since_start": counters.work.snapshot().summary(),
        })
    }
}
