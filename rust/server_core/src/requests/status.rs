//! The state of a server, and that of a cluster.

use serde::{Deserialize, Serialize};
use synced_protocol::{id::ServerId, latency::LatencySummary, store::MemberAddress};

use super::field::present;
#[cfg(feature = "openapi")]
use crate::latency_schema::Latency;
use crate::{
    cluster::stats::ClusterStats,
    game_server::GameServerStatus,
    health::{CopySurvey, HealthSummary},
    stats::ServerStats,
};

/// Returns the state of one server.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct GetStatus {}

/// The state of one server.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ServerStatus {
    /// The same counters and measurements as in the server's statistics file.
    pub server: ServerStats,
    /// This server's part in deciding whether a server can stop.
    #[serde(default)]
    pub survey: CopySurvey,
    /// The number of player connections, including standby connections.
    pub connections: u64,
    /// The version of the program.
    pub version: String,
    /// The protocols and formats of the program.
    pub versions: Versions,
    /// `quorum-memory` or `quorum-disk`.
    pub durability: String,
    /// The game servers that this server supervises.
    pub game_servers: Vec<GameServerStatus>,
    /// The bans that have not expired.
    pub bans: Vec<super::ActiveBan>,
    /// The bans by hosts and moderators in the loaded rooms that this server leads, up to 1,000.
    #[serde(default)]
    pub room_bans: Vec<super::ActiveBan>,
    /// A text for each certificate of this server that expires soon or has expired, and for each
    /// changed certificate or mod that it cannot load.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// Null in the first response.
    // A `ClusterStatus` leaves the field out.
    #[serde(default, deserialize_with = "present")]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<RecentLatencies>))]
    pub recent: Option<Option<RecentLatencies>>,
}

/// What a server speaks with games, and in which format it stores data.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Versions {
    /// The protocol version of the oldest games that can join. It differs from `newest_protocol`
    /// only on a server with protocol 37 or earlier.
    pub oldest_protocol: u16,
    /// The protocol version of this release's games.
    pub newest_protocol: u16,
    /// The format that the server writes. Every release that reads it can take the server's place.
    pub format: u8,
    /// The format that the server writes once its upgrade is finalized.
    pub newest_format: u8,
}

/// The latencies since an earlier request for the status, which is at least 0.9 seconds old.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RecentLatencies {
    /// The time that the measurements cover.
    pub window_us: u64,
    /// The latency of live values from the players to this server.
    #[cfg_attr(feature = "openapi", schema(value_type = Latency))]
    pub propagation: LatencySummary,
    /// The latency from appending a log entry to its commit.
    #[cfg_attr(feature = "openapi", schema(value_type = Latency))]
    pub replication: LatencySummary,
}

/// The state of all servers, which `synced status --json` prints for a cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// The cluster's id.
    pub cluster: String,
    /// The server that leads the default room in the latest term, if any claims to.
    pub leader: Option<u16>,
    /// The term of `leader`.
    pub term: Option<u64>,
    /// The rooms that lack a copy or a majority.
    pub health: HealthSummary,
    /// The URL with which players join.
    pub invite: String,
    /// All servers, in the order of their ids.
    pub servers: Vec<ServerReply>,
}

/// A server's status, or the error from requesting it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ServerReply {
    /// The server that was asked.
    #[serde(flatten)]
    pub member: MemberAddress,
    /// `None` if the server has not responded.
    pub answer: Option<ServerStatus>,
    /// Why there is no answer.
    pub error: Option<String>,
}

impl ClusterStatus {
    /// Returns a server's counters, or `None` if the server has not responded.
    #[must_use]
    pub fn stats_of(&self, server: u16) -> Option<&ServerStats> {
        let mut replies = self.servers.iter();
        let reply = replies.find(|reply| reply.member.peer.server == ServerId(server))?;
        Some(&reply.answer.as_ref()?.server)
    }

    /// Returns a server's view of the cluster, or `None` if the server has not responded.
    #[must_use]
    pub fn view_of(&self, server: u16) -> Option<&ClusterStats> {
        self.stats_of(server)?.cluster.as_ref()
    }
}
