//! The schema of a server's status. It names the fields that programs can rely on, and passes the
//! other counters through.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

/// The state of one server.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(super) struct ServerStatus {
    server: ServerStats,
    /// The number of player connections, including standby connections.
    connections: u64,
    /// The version of the program.
    version: String,
    /// `quorum-memory` or `quorum-disk`.
    durability: String,
    /// The game servers that this server supervises.
    game_servers: Vec<GameServer>,
    bans: Vec<Ban>,
    /// Null in the first response.
    recent: Option<RecentLatencies>,
}

/// The latencies since an earlier request for the status, which is at least 0.9 seconds old.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct RecentLatencies {
    /// The time that the measurements cover.
    window_us: u64,
    propagation: Latency,
    replication: Latency,
}

/// Counters and measurements since the server's start, as in its statistics file.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct ServerStats {
    /// The number of players who are connected to this server, in all rooms.
    served: u64,
    /// The number of players in the default room.
    players: u64,
    /// The number of nodes in the default room.
    nodes: u64,
    /// The last log entry that the default room has applied.
    log_index: u64,
    /// The default room's digest at `log_index`, in hexadecimal.
    digest: String,
    /// The latency of live values from the players to this server.
    propagation: Latency,
    /// The latency from appending a log entry to its commit.
    replication: Latency,
    /// Event counters, such as `commits` and `rejections`.
    counters: BTreeMap<String, u64>,
    /// The traffic to all players: `frames`, `frame_bytes`, `datagrams` and `datagram_bytes`.
    sent: BTreeMap<String, u64>,
    /// Counts of the other rooms: `total`, `stored`, `loaded`, `led` and `players`.
    rooms: BTreeMap<String, u64>,
    /// Why the server cannot write its log. Absent while it can.
    #[serde(skip_serializing_if = "Option::is_none")]
    failure: Option<String>,
    /// Absent for a standalone server.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<ClusterStats>,
    #[serde(flatten)]
    other: BTreeMap<String, Value>,
}

/// Percentiles of a latency, in microseconds.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct Latency {
    /// The number of measurements.
    count: u64,
    mean_us: u64,
    p50_us: u64,
    p99_us: u64,
    max_us: u64,
}

/// A server's place in its cluster.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct ClusterStats {
    /// The cluster's id.
    cluster: String,
    server: u16,
    region: String,
    /// The role in the default room: `leader`, `follower`, `candidate`, `learner`, `failed` or
    /// `none`.
    role: String,
    /// The default room's Raft term.
    term: u64,
    /// The default room's leader, if it is known.
    leader: Option<u16>,
    drained: bool,
    /// All servers of the cluster.
    servers: Vec<u16>,
    /// The server that decides about rooms and members, if it is known.
    directory_leader: Option<u16>,
    /// Whether servers are joining or leaving.
    changing: bool,
    #[serde(flatten)]
    other: BTreeMap<String, Value>,
}

/// A headless game that hosts a room.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct GameServer {
    room: String,
    /// `starting`, `running`, `stopping`, `restarting`, `crash loop` or `over the limit`.
    state: String,
    /// The number of crashes and hangs since it last ran stably.
    failures: u32,
}

/// An active ban.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(super) struct Ban {
    /// The player, account or address, as it was named for the ban.
    pub(super) who: String,
    /// The remaining time in seconds.
    remaining_s: u32,
    reason: String,
}
