//! Requests that list, add, remove and drain servers.

use serde::{Deserialize, Serialize};
use synced_protocol::store::MemberAddress;

/// Lists the servers that a server knows, including itself, in the order of their ids.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ListMembers {}

/// A server of the cluster, as the answering server knows it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Member {
    /// The server's id, which is 1 for a standalone server.
    pub server: u16,
    /// `None` for a standalone server, and for a server that has not joined yet.
    pub peer_address: Option<String>,
    /// `None` whenever `peer_address` is.
    pub players_address: Option<String>,
    /// Whether the server is the answering one, or is connected to it.
    pub up: bool,
}

/// Moves a server's players and rooms to other servers, until it is restarted.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Drain {}

/// Starts to add running servers to the cluster. The answer lists the servers after the change.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct AddServers(pub NewServers);

/// Starts to remove servers from the cluster. The answer lists the servers after the change.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RemoveServers(pub ServerIds);

/// The servers to add to the cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewServers {
    /// The cluster must then have an odd number of servers, or more than five.
    pub servers: Vec<NewServer>,
}

/// A server to add to the cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewServer {
    /// The server's id, which is at least 1.
    pub server: u16,
    /// The address that other servers connect to, as `host:port`.
    pub peer_address: String,
    /// The address that players connect to, as `host:port`.
    pub players_address: String,
}

impl From<MemberAddress> for NewServer {
    fn from(member: MemberAddress) -> Self {
        Self {
            server: member.peer.server.0,
            peer_address: member.peer.address,
            players_address: member.players,
        }
    }
}

/// Some servers of a cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct ServerIds {
    /// Their ids.
    pub servers: Vec<u16>,
}
