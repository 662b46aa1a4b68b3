//! Runs the same write load against a SyncedNode cluster and an etcd cluster: fixed-size values,
//! written through the leader.
//!
//! At a fixed rate (open loop), each write is sent on schedule whether or not earlier writes have
//! returned. Its latency is measured from the scheduled time, so a stall counts against every write
//! that it delays. At full load (closed loop), a fixed number of writes is always in flight.

mod etcd;
mod writer;

use std::time::Duration;

use crate::report::samples::LatencyHistogram;

pub(crate) use etcd::write_to_etcd;
pub(crate) use writer::{ClusterTarget, write_to_cluster};

/// The parameters of a write load.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WriteLoad {
    /// The size of each value, in bytes.
    pub(crate) value_bytes: usize,
    /// When the next write is sent.
    pub(crate) pace: Pace,
    /// The duration of the load.
    pub(crate) span: Duration,
}

/// When the next write is sent.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Pace {
    /// This many writes per second, evenly spaced.
    PerSecond(u32),
    /// As soon as fewer than this many writes are in flight.
    InFlight(usize),
}

/// The results of a [`WriteLoad`].
#[derive(Debug, Clone, Default)]
pub(crate) struct WriteFigures {
    /// The times from sending (or from the scheduled time) to the acknowledgement.
    pub(crate) latencies: LatencyHistogram,
    /// The number of failed writes.
    pub(crate) failures: u64,
    /// The time from the first write to the last acknowledgement.
    pub(crate) span: Duration,
}

impl WriteLoad {
    /// The scheduled time of write `number`, relative to the start. `None` if that is after the end
    /// of the load.
    fn due(&self, number: u64) -> Option<Duration> {
        match self.pace {
            Pace::PerSecond(rate) => {
                let due = Duration::from_secs_f64(number as f64 / f64::from(rate));
                (due < self.span).then_some(due)
            }
            Pace::InFlight(_) => Some(Duration::ZERO),
        }
    }

    const fn in_flight_max(&self) -> usize {
        match self.pace {
            Pace::PerSecond(_) => usize::MAX,
            Pace::InFlight(count) => count,
        }
    }
}
