//! A server's status, from its answer to the operator or from its statistics file.

use serde::{Deserialize, Serialize};
use synced_protocol::{id::ServerId, peer::PeerAddress, store::MemberAddress};
use synced_server_core::{ClusterStats, ServerStats};

/// Who is kept out by the operator.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ListedBan {
    pub(crate) who: String,
    pub(crate) minutes: u32,
    pub(crate) reason: String,
}

#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct ServerStatus {
    #[serde(rename = "node")]
    pub(crate) server: ServerStats,
    /// Players' connections, including those that only watch.
    #[serde(default)]
    pub(crate) connections: u64,
    /// The version of the program.
    #[serde(default)]
    pub(crate) version: String,
    /// Who may not join.
    #[serde(default)]
    pub(crate) bans: Vec<ListedBan>,
    /// When it acknowledges writes.
    #[serde(default)]
    pub(crate) durability: String,
}

impl ServerStatus {
    /// `None` for a server alone.
    pub(crate) fn cluster(&self) -> Option<&ClusterStats> {
        self.server.cluster.as_ref()
    }

    /// Whether it claims to lead.
    pub(crate) fn leads(&self) -> bool {
        self.cluster()
            .is_some_and(|cluster| cluster.role == "leader")
    }

    /// Whether it does not vote yet, since it lost its memory or was just added.
    pub(crate) fn is_newcomer(&self) -> bool {
        self.cluster()
            .is_some_and(|cluster| cluster.voters.is_empty())
    }

    pub(crate) fn term(&self) -> u64 {
        self.cluster().map_or(0, |cluster| cluster.term)
    }

    /// How many entries a server lags behind, according to this leader.
    pub(crate) fn lag_of(&self, server: ServerId) -> Option<u64> {
        let mut peers = self.cluster()?.peers.iter();
        peers.find(|peer| peer.server == server.0)?.lag_entries
    }

    /// How far a server's session time is ahead of this one's, in milliseconds.
    pub(crate) fn clock_ms_of(&self, server: ServerId) -> Option<f64> {
        let mut peers = self.cluster()?.peers.iter();
        let offset = peers
            .find(|peer| peer.server == server.0)?
            .clock_offset_us?;
        Some(offset as f64 / 1e3)
    }

    /// The addresses of the other servers that it knows.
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
