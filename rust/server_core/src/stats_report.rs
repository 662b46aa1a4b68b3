//! The content of a server's statistics file.

use serde::{Deserialize, Serialize};
use synced_protocol::latency::LatencySummary;

use crate::stats::ServerStats;

/// What `synced serve` writes to its statistics file every second. `T` is the transport's
/// `TransportCounters`, which a crate without I/O cannot name.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub struct StatsReport<T> {
    /// The time since the server's start, in seconds.
    pub uptime_s: f64,
    /// The process's CPU time in seconds, if the platform reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpu_s: Option<f64>,
    /// The process's resident memory, if the platform reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resident_bytes: Option<u64>,
    /// The time from the first frame or datagram of a batch until all its output was passed to
    /// QUIC.
    pub leader: LatencySummary,
    /// These have their default values until the server's thread has reported for the first time.
    pub server: ServerStats,
    /// The counters of the socket for players.
    pub transport: T,
    /// The counters of the socket for other servers and operators, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peers: Option<T>,
}
