//! A server's status, parsed from an admin response or a statistics file.

use serde::{Deserialize, Serialize};
use synced_protocol::{id::ServerId, peer::PeerAddress, store::MemberAddress};
use synced_server_core::{ClusterStats, GameServerStatus, ServerStats};

/// An active ban.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ListedBan {
    pub(crate) who: String,
    pub(crate) remaining_s: u32,
    pub(crate) reason: String,
}

#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct ServerStatus {
    pub(crate) server: ServerStats,
    /// The number of player connections, including standby connections.
    #[serde(default)]
    pub(crate) connections: u64,
    /// The version of the program.
    #[serde(default)]
    pub(crate) version: String,
    #[serde(default)]
    pub(crate) bans: Vec<ListedBan>,
    /// The server's durability setting.
    #[serde(default)]
    pub(crate) durability: String,
    /// The game servers that this server supervises.
    #[serde(default)]
    pub(crate) game_servers: Vec<GameServerStatus>,
}

impl ServerStatus {
    /// `None` for a standalone server.
    pub(crate) fn cluster(&self) -> Option<&ClusterStats> {
        self.server.cluster.as_ref()
    }

    /// Returns whether the server claims to be the leader.
    pub(crate) fn leads(&self) -> bool {
        self.cluster()
            .is_some_and(|cluster| cluster.role == "leader")
    }

    /// Returns whether the server is not a voter yet, because it lost its state or was just added.
    pub(crate) fn is_newcomer(&self) -> bool {
        self.cluster()
            .is_some_and(|cluster| cluster.role != "none" && cluster.voters.is_empty())
    }

    pub(crate) fn term(&self) -> u64 {
        self.cluster().map_or(0, |cluster| cluster.term)
    }

    /// Returns how many entries `server` lags behind this leader.
    pub(crate) fn lag_of(&self, server: ServerId) -> Option<u64> {
        let mut peers = self.cluster()?.peers.iter();
        peers.find(|peer| peer.server == server.0)?.lag_entries
    }

    /// Returns how far the session time of `server` is ahead of this server's, in milliseconds.
    pub(crate) fn clock_ms_of(&self, server: ServerId) -> Option<f64> {
        let mut peers = self.cluster()?.peers.iter();
        let offset = peers
            .find(|peer| peer.server == server.0)?
            .clock_offset_us?;
        Some(offset as f64 / 1e3)
    }

    /// Returns the addresses of this server's peers.
    pub(crate) fn others(&self) -> impl Iterator<Item = MemberAddress> {
        let peers = self
            .cluster()
            .into_iter()
            .flat_map(|cluster| &cluster.peers);
        peers.map(|peer| MemberAddress {
            peer: PeerAddress {
                server: ServerId(peer.server),
                address: peer.peer.clone(),
            },
            players: peer.players.clone(),
        })
    }
}
