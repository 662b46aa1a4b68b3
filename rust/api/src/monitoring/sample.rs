//! What the server's thread publishes each second.

use synced_protocol::latency::LatencyHistogram;
use synced_server_core::{Latencies, ServerStats};

/// The statistics of a server at one time.
#[derive(Debug, Default)]
pub struct Sample {
    /// The counters and gauges.
    pub stats: ServerStats,
    /// The latencies of all rooms.
    pub latencies: Latencies,
    /// The time from the first input of a batch until all its output was passed to QUIC.
    pub processing: LatencyHistogram,
}
