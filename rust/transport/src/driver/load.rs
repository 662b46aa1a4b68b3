//! Measures how busy the driver's thread is.

use std::time::Duration;

use synced_protocol::time::Micros;
use tokio::runtime::{Handle, RuntimeMetrics};

use crate::{clock, limits::LOAD_INTERVAL};

/// The time in which the runtime does not sleep. Unlike CPU time, it includes waiting for the
/// processor, which makes a server fall behind just as much.
#[derive(Debug)]
pub(super) struct LoadMeter {
    runtime: RuntimeMetrics,
    measured_at: Micros,
    busy: Duration,
}

impl LoadMeter {
    /// Returns `None` in virtual time, and if the runtime has several threads.
    pub(super) fn new() -> Option<Self> {
        let runtime = Handle::current().metrics();
        (runtime.num_workers() == 1 && !clock::is_simulated()).then(|| Self {
            measured_at: clock::now(),
            busy: runtime.worker_total_busy_duration(0),
            runtime,
        })
    }

    /// Returns the busy time since the last result in percent, at most once per [`LOAD_INTERVAL`].
    pub(super) fn poll(&mut self, now: Micros) -> Option<u8> {
        let elapsed = now.since(self.measured_at);
        if elapsed < LOAD_INTERVAL {
            return None;
        }
        let total = self.runtime.worker_total_busy_duration(0);
        let busy = total.saturating_sub(self.busy).as_micros() as u64;
        (self.measured_at, self.busy) = (now, total);
        Some((100 * busy / elapsed.0).min(100) as u8)
    }
}
