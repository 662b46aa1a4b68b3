//! Addresses and initial state of the servers in a simulated cluster.

use synced_protocol::{
    id::{GroupId, ReplicaId, ServerId},
    store::{MemberAddress, Members, PeerAddress, StoredGroup},
};

/// Returns the addresses of a simulated server.
#[must_use]
pub fn address(server: ServerId) -> MemberAddress {
    MemberAddress {
        peer: PeerAddress {
            server,
            address: format!("peer{}:1", server.0),
        },
        players: format!("play{}:1", server.0),
    }
}

/// Returns the server that accepts players at `address`.
#[must_use]
pub fn server_at(address: &str) -> Option<ServerId> {
    let number = address.strip_prefix("play")?.strip_suffix(":1")?;
    number.parse().ok().map(ServerId)
}

/// Returns the members of a new cluster whose servers are numbered from 1 to `servers`.
#[must_use]
pub fn initial_members(servers: u16) -> Members {
    let ids = || (1..=servers).map(ServerId);
    Members {
        voters: ids().map(|id| ReplicaId::new(id, 0)).collect(),
        addresses: ids().map(address).collect(),
        ..Members::default()
    }
}

/// Returns the stored state of Raft group 0 before the first start of a new cluster.
#[must_use]
pub fn initial_group(servers: u16) -> StoredGroup {
    StoredGroup::new(GroupId(0), initial_members(servers))
}
