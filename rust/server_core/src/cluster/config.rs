//! The configuration of a server in a cluster, in addition to
//! [`ServerConfig`](crate::ServerConfig).

use synced_consensus::RaftConfig;
use synced_protocol::{id::ServerId, time::Micros};

/// The maximum number of servers that vote in the directory.
pub(crate) const DIRECTORY_VOTERS: usize = 5;
/// How far another server's session time may be ahead of this server's, unless configured
/// otherwise.
pub const MAX_OFFSET: Micros = Micros::from_millis(250);
/// The time between two clock measurements per peer.
pub const PROBE_INTERVAL: Micros = Micros::from_millis(100);
/// The time between the first few clock measurements.
pub const EAGER_PROBE_INTERVAL: Micros = Micros::from_millis(5);
/// The maximum number of measurements at [`EAGER_PROBE_INTERVAL`] while the clock is not
/// synchronized.
pub const EAGER_PROBES_MAX: usize = 100;
/// How many samples are needed to trust a peer's clock.
pub const PROBES_MIN: usize = 3;
/// The maximum age of a sample. Clocks with a drift of 200 ppm diverge by 200 us in this time.
pub const PROBE_AGE_MAX: Micros = Micros::from_secs(1);
/// If the local clock advances by more than this between two events, the process was suspended or
/// the clock was set.
pub const CLOCK_STEP_MAX: Micros = Micros::from_millis(250);
/// How long a leader's session time may differ from that of most peers before the leader steps
/// down.
pub const DISAGREEMENT_MAX: Micros = Micros::from_secs(2);
/// The longest time without a running server that counts as session time. A wall clock that is
/// further ahead of the stored time may be wrong.
pub const DOWNTIME_MAX: Micros = Micros::from_secs(24 * 60 * 60);
/// The interval at which the directory stores session time, so that a quiet day is no downtime.
pub const TIME_RECORD_INTERVAL: Micros = Micros::from_secs(60);
/// How far session time may be from the wall clock before the operator is told.
pub const CALENDAR_ERROR_MAX: Micros = Micros::from_secs(10 * 60);
/// How long a load report is valid. A report is sent with each clock measurement.
pub const LOAD_AGE_MAX: Micros = Micros::from_millis(200);
/// The interval at which a server repeats an unchanged count of its players in a room.
pub const PRESENCE_INTERVAL: Micros = Micros::from_secs(1);
/// A server redirects new players once its player count exceeds another server's by 25 % plus this
/// number. The margin keeps a small group on one server.
pub const PLAYERS_MORE_MAX: usize = 4;
/// How long a server keeps serving its players while there is no leader. This is longer than an
/// election takes.
pub const LEADERLESS_MAX: Micros = Micros::from_millis(100);
/// The interval at which live values are replicated to the other servers.
pub const PEER_SYNC_INTERVAL: Micros = Micros::from_millis(100);
/// The maximum size of one update of live values to one peer, in bytes. The rest follows in the
/// next update.
pub const PEER_SYNC_BYTES_MAX: usize = 256 * 1024;
/// How long a leader that is shutting down waits for another server to take over.
pub const HANDOVER_MAX: Micros = Micros::from_millis(500);
/// How long a stopping server waits for the snapshots with which deleted data leaves its disk.
pub(crate) const ERASURE_MAX: Micros = Micros::from_secs(8);

/// A region's name: at most 16 bytes, padded with zeros.
pub type RegionName = [u8; synced_protocol::limits::MAX_REGION_BYTES];

/// The configuration of a server in a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterConfig {
    /// The configuration of Raft, with this server's replica id.
    pub consensus: RaftConfig,
    /// The cluster's name, for the operator.
    pub cluster: String,
    /// How far another server's session time may be ahead of this server's.
    pub max_offset: Micros,
    /// This server's region. Players are redirected only within a region.
    pub region: RegionName,
}

impl ClusterConfig {
    /// The default configuration for a server of the cluster `cluster`.
    #[must_use]
    pub fn new(cluster: impl Into<String>, consensus: RaftConfig) -> Self {
        Self {
            consensus,
            cluster: cluster.into(),
            max_offset: MAX_OFFSET,
            region: RegionName::default(),
        }
    }

    /// This server's id.
    #[must_use]
    pub const fn server(&self) -> ServerId {
        self.consensus.replica.server()
    }
}
