//! The configuration of a server in a cluster, in addition to [`ServerConfig`](crate::ServerConfig).

use serde::{Deserialize, Serialize};
use synced_consensus::RaftConfig;
use synced_protocol::{
    id::{GroupId, ServerId},
    time::Micros,
};

/// The Raft group of the session's log.
pub const GROUP: GroupId = GroupId(0);
/// How far another server's session time may be ahead of this server's, unless configured otherwise.
pub const MAX_OFFSET: Micros = Micros::from_millis(250);
/// The time between two clock measurements per peer.
pub const PROBE_INTERVAL: Micros = Micros::from_millis(100);
/// The time between the first few of them.
pub const EAGER_PROBE_INTERVAL: Micros = Micros::from_millis(5);
/// How many measurements at most are made at that rate while session time is not certain.
pub const EAGER_PROBES_MAX: usize = 100;
/// How many samples are needed to trust a peer's clock.
pub const PROBES_MIN: usize = 3;
/// The greatest age of a sample. Two clocks with a drift of 200 ppm are off by 200 us then.
pub const PROBE_AGE_MAX: Micros = Micros::from_secs(1);
/// If the local clock advances by more than this between two events, the process was suspended or the clock was set.
pub const CLOCK_STEP_MAX: Micros = Micros::from_millis(250);
/// How long a server's session time may differ from that of more than half of its peers before it reports that and steps down.
pub const DISAGREEMENT_MAX: Micros = Micros::from_secs(2);
/// How long a server's word about its players counts: it is sent with each clock measurement.
pub const LOAD_AGE_MAX: Micros = Micros::from_millis(200);
/// A server sends newcomers to another one once it has so many more players than that, and a quarter more besides. A few who play
/// together stay together.
pub const PLAYERS_MORE_MAX: usize = 4;
/// How long a server serves its players without a leader: longer than an election takes.
pub const LEADERLESS_MAX: Micros = Micros::from_millis(100);
/// The time between two updates of live values to the other servers.
pub const STANDBY_INTERVAL: Micros = Micros::from_millis(100);
/// The most bytes of one such update to one peer; the rest is sent with the next one.
pub const STANDBY_BYTES_MAX: usize = 256 * 1024;
/// How often a server looks after shards.
pub const SHARD_INTERVAL: Micros = Micros::from_millis(100);
/// Where a message to the leader and back takes so long, a server writes a log of its own: its players wait for one round trip less.
pub const LEADER_FAR_MIN: Micros = Micros::from_millis(10);
/// It stops that once its players have changed nothing for so long.
pub const SHARD_QUIET_MIN: Micros = Micros::from_secs(10);
/// How long a shard may be without a leader, or leave a proposal undecided, before a server does without it. Four round trips are added.
pub const SHARD_SILENCE_MAX: Micros = Micros::from_millis(250);
/// For how long it does without it then.
pub const SHARD_RETRY_INTERVAL: Micros = Micros::from_secs(5);
/// How often the leader decides which subtrees to split, move and merge.
pub const BALANCE_INTERVAL: Micros = Micros::from_secs(1);
/// How many of the changes in that time it looks at.
pub const CHANGE_SAMPLES_MAX: usize = 512;
/// Above so many changes a second in one log, subtrees of it go to another, unless configured otherwise.
pub const SPLIT_ABOVE: u32 = 20_000;
/// The most subtrees that are split off. They fit one part of a snapshot.
pub const SUBTREES_MAX: usize = 192;
/// The most of them that are split off since their nodes ask for it. Players spawn such nodes, and must leave room for the operator.
pub const SCENE_SUBTREES_MAX: usize = 128;
/// The least time between two reports of a server about its logs.
pub const REPORT_INTERVAL_MIN: Micros = Micros::from_millis(1);
/// How many reports there are at most while a message goes to another server and back. Changes wait for the next one together.
pub const REPORTS_PER_ROUND_TRIP: u64 = 4;
/// After so long a server asks the others once more how their logs stand, if something waits for its place in the order.
pub const ASK_AGAIN: Micros = Micros::from_millis(20);
/// While members change, each open log gets an entry so often, in place of closed timestamps.
pub const EMPTY_ENTRY_INTERVAL: Micros = Micros::from_millis(10);
/// How many committed entries may wait for their place in the order before servers take no more.
pub const UNMERGED_ENTRIES_MAX: usize = 16_384;
/// How long a leader that shuts down waits for another to take over.
pub const HANDOVER_MAX: Micros = Micros::from_millis(500);

/// When a server writes a log of its own, its shard.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OwnLog {
    /// Never: it is given no subtrees either.
    #[default]
    Never,
    /// For the subtrees that it is given. For what its own players change elsewhere too, if all servers are far from each other.
    Automatic,
    /// For both, whenever it can.
    Always,
}

/// The name of a region, of at most 16 bytes, followed by zeros.
pub type RegionName = [u8; 16];

/// The configuration of a server in a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterConfig {
    /// The configuration of Raft, with this server's replica id.
    pub consensus: RaftConfig,
    /// The cluster's name, for the operator.
    pub cluster: String,
    /// How far another server's session time may be ahead of this server's.
    pub max_offset: Micros,
    /// Where this server is: it sends no players to servers elsewhere.
    pub region: RegionName,
    /// When this server writes a log of its own.
    pub own_log: OwnLog,
    /// Above so many changes a second in one log, this server as leader gives subtrees of it to another.
    pub split_above: u32,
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
            own_log: OwnLog::default(),
            split_above: SPLIT_ABOVE,
        }
    }

    /// This server's id.
    #[must_use]
    pub const fn server(&self) -> ServerId {
        self.consensus.replica.server()
    }
}
