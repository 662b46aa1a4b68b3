//! Measures the tick rate of capture threads, for monitors and statistics.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use serde_json::{Value, json};
use synced_protocol::{latency::LatencySummary, time::Micros};
use synced_transport::clock;

use super::{histogram::HistogramSnapshot, pacing::PaceCounters};

/// The approximate window over which the current rate is measured.
const WINDOW: Micros = Micros::from_secs(1);

/// A capture thread's tick rate, over the last second and since it started.
#[derive(Debug)]
pub(crate) struct PaceMeter {
    counters: Arc<PaceCounters>,
    earlier: CounterReading,
    recent: Pace,
}

/// A snapshot of the counters.
#[derive(Debug, Default)]
struct CounterReading {
    at: Option<Micros>,
    ticks: u64,
    intervals: HistogramSnapshot,
}

/// A thread's tick rate over one window.
#[derive(Debug, Default)]
struct Pace {
    /// Ticks per second.
    hz: f64,
    /// The intervals between ticks.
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

    /// Must be called once per frame.
    pub(crate) fn update(&mut self) {
        let now = clock::now();
        let since = self.earlier.at.map(|at| now - at);
        if since.is_some_and(|since| since < WINDOW) {
            return;
        }
        let reading = CounterReading {
            at: Some(now),
            ticks: self.counters.ticks.load(Relaxed),
            intervals: self.counters.intervals.snapshot(),
        };
        if let Some(since) = since {
            self.recent = Pace {
                hz: (reading.ticks - self.earlier.ticks) as f64 / since.as_secs_f64(),
                interval: reading.intervals.since(&self.earlier.intervals).summary(),
            };
        }
        self.earlier = reading;
    }

    /// The number of samples skipped since the thread started.
    pub(crate) fn skipped(&self) -> u64 {
        self.counters.skipped.load(Relaxed)
    }

    /// Returns the statistics. `source` names the thread's sample source.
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
