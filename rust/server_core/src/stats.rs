//! A server's counters and measurements.

use serde::{Deserialize, Serialize};
use synced_protocol::latency::LatencySummary;

#[cfg(feature = "openapi")]
use crate::latency_schema::Latency;
use crate::{cluster::stats::ClusterStats, health::HealthSummary};

/// A server's counters and measurements since its start.
// The OpenAPI description names only the fields that programs can rely on.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ServerStats {
    /// The latency of live datagrams from the client to this server, in session time.
    #[cfg_attr(feature = "openapi", schema(value_type = Latency))]
    pub propagation: LatencySummary,
    /// The latency from appending a log entry to its commit, while this server was the leader.
    #[cfg_attr(feature = "openapi", schema(value_type = Latency))]
    pub replication: LatencySummary,
    /// Event counters, such as `commits` and `rejections`.
    #[cfg_attr(feature = "openapi", schema(value_type = BTreeMap<String, u64>))]
    pub counters: ServerCounters,
    /// Rejected blocks of live datagrams, by reason.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub refused: BlockRejections,
    /// The traffic to all players: `frames`, `frame_bytes`, `datagrams` and `datagram_bytes`.
    #[cfg_attr(feature = "openapi", schema(value_type = BTreeMap<String, u64>))]
    pub sent: SentTraffic,
    /// The budgets of the players who are connected to this server.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub budget: BudgetStats,
    /// Connections that this server closed, by reason.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub cut_offs: Disconnects,
    /// The number of players in the default room. The fields about a world describe that room.
    #[cfg_attr(feature = "openapi", schema(value_type = u64))]
    pub players: usize,
    /// The number of players who are connected to this server, in all rooms.
    #[cfg_attr(feature = "openapi", schema(value_type = u64))]
    pub served: usize,
    /// Nodes in the world now.
    #[cfg_attr(feature = "openapi", schema(value_type = u64))]
    pub nodes: usize,
    /// The number of despawned scene nodes.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub despawned: usize,
    /// The last log entry that was applied.
    pub log_index: u64,
    /// The world's digest at `log_index`, as 16 hexadecimal digits.
    pub digest: String,
    /// The reason why the log has failed, such as a full disk. A failed server serves no players.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// A message for the operator, if session time is far from the system clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_warning: Option<String>,
    /// Counts of the other rooms, such as `total`, `stored`, `loaded`, `led` and `players`.
    #[cfg_attr(feature = "openapi", schema(value_type = BTreeMap<String, u64>))]
    pub rooms: RoomStats,
    /// The rooms of the whole cluster that lack a copy or a majority, as this server sees them.
    #[serde(default)]
    pub health: HealthSummary,
    /// The unfinished transactions between rooms, counted in each room that this server leads.
    #[serde(default)]
    pub open_transactions: u64,
    /// The state of the cluster. A standalone server has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<ClusterStats>,
}

impl ServerStats {
    /// Returns the server's term if the server claims to lead the default room of a cluster.
    #[must_use]
    pub fn leader_term(&self) -> Option<u64> {
        let cluster = self.cluster.as_ref()?;
        cluster.leads().then_some(cluster.term)
    }
}

/// The current budgets for live data. Rates are in bytes per second for one player.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BudgetStats {
    /// The `player_bandwidth` setting.
    pub player_bandwidth: u32,
    /// The lowest budget of any player, after confirmed changes, congestion and overload.
    pub lowest: u32,
    /// The highest rate of live data that any player receives.
    pub live_max: u32,
    /// The number of players who use nearly all of their budget, and so may be losing detail.
    pub players_limited: usize,
    /// The number of players whose link has shown a limit.
    pub players_congested: usize,
    /// How busy the server's thread was recently, in percent.
    pub busy_percent: u8,
    /// Whether the server's load limits live data, or keeps new players out.
    pub is_overloaded: bool,
    /// The limit for all players, if fewer packets have not ended an overload.
    pub overload_limit: Option<u32>,
}

/// Counts of the rooms other than the default room.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomStats {
    /// The rooms of the whole cluster.
    pub total: usize,
    /// The rooms of which this server has a replica.
    pub stored: usize,
    /// The replicas that are in memory.
    pub loaded: usize,
    /// The rooms that this server leads.
    pub led: usize,
    /// The players in the loaded rooms, on whichever server they are.
    pub players: usize,
    /// The loaded rooms whose leader this server does not know.
    #[serde(default)]
    pub leaderless: usize,
    /// The replicas that this server cannot use, including that of the default room.
    #[serde(default)]
    pub damaged: usize,
}

macro_rules! counters {
    ($(#[$of:meta])* $kind:ident: $($(#[$doc:meta])* $name:ident),+ $(,)?) => {
        $(#[$of])*
        #[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default)]
        pub struct $kind {
            $($(#[$doc])* pub $name: u64,)+
        }
    };
}

counters! {
    /// Event counters.
    ServerCounters:
    /// Connections that were established.
    connections,
    /// Players who joined.
    players_joined,
    /// Players who reconnected and resumed at their cursor.
    players_resumed,
    /// Players who left permanently.
    players_left,
    /// Clients that were redirected or asked to retry.
    redirects,
    /// Join snapshots that were encoded. All waiting clients share one.
    snapshots_made,
    /// Join snapshots sent.
    snapshots_sent,
    /// Patches that players received instead of a snapshot.
    reconciliations,
    /// Audits after which a player reported a world that differs from its view.
    view_mismatches,
    /// Snapshots of a leader that this server built from its own world and a patch.
    snapshots_reconciled,
    /// Times that another server's replica of a room began to differ from this server's.
    replica_mismatches,
    /// Replicas that disagreed with the majority, and returned to service after a repair.
    replica_repairs,
    /// Log entries that changed the world.
    commits,
    /// Rejected proposals.
    rejections,
    /// Transactions between rooms that were committed while this server led their home.
    transactions_committed,
    /// Transactions between rooms that were aborted while this server led their home.
    transactions_aborted,
    /// Proposals that were rejected by a rate limit.
    proposals_throttled,
    /// Repeated proposals that were ignored.
    duplicates,
    /// Frames of the confirmed lane received.
    frames_received,
    /// The bytes of the received frames.
    frame_bytes_received,
    /// Datagrams received, including pings.
    datagrams_received,
    /// The bytes of the received datagrams.
    datagram_bytes_received,
    /// Datagrams dropped because they exceeded the rate limit.
    datagrams_throttled,
    /// Datagrams dropped because their timestamp was too far in the future.
    datagrams_ahead,
    /// Blocks of live datagrams relayed.
    blocks_relayed,
    /// Blocks of live datagrams rejected, for any reason.
    blocks_refused,
}

counters! {
    /// Rejected blocks of live datagrams, by reason.
    BlockRejections:
    /// The node does not exist or belongs to another player, or the property is not live.
    authority,
    /// The speed exceeded the limit.
    speed,
    /// The angular speed exceeded the limit.
    angular_speed,
    /// A position was too far from the origin.
    area,
    /// A sample was too old.
    age,
    /// The sample rate exceeded the limit.
    samples,
}

counters! {
    /// The traffic to all players.
    SentTraffic:
    /// Frames of the confirmed lane.
    frames,
    /// The bytes of the frames.
    frame_bytes,
    /// Datagrams of the live lane, including pongs, counted per receiver.
    datagrams,
    /// The bytes of the datagrams.
    datagram_bytes,
}

counters! {
    /// Connections that this server closed, by reason.
    Disconnects:
    /// The handshake was refused.
    refused,
    /// A message could not be decoded.
    malformed,
    /// The client far exceeded a rate limit.
    flooding,
    /// The client did not read fast enough.
    too_slow,
    /// No handshake within the timeout.
    handshake_timeout,
    /// The player reconnected.
    superseded,
}
