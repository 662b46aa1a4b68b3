//! The ids of simulated machines.

use synced_protocol::id::ServerId;

/// The host id of the first player.
pub const PLAYERS_FROM: u16 = 16;

/// A simulated machine. A server's host id is its server id; players start at [`PLAYERS_FROM`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostId(pub u16);

/// One direction between two hosts, of which at least one is a server: sender and receiver.
pub type Path = (HostId, HostId);

impl HostId {
    /// Returns whether the host is a server rather than a player's machine.
    #[must_use]
    pub const fn is_server(self) -> bool {
        self.0 < PLAYERS_FROM
    }

    /// Returns the host's position in a table of all hosts, which is also the index of its timer.
    #[must_use]
    pub const fn index(self) -> usize {
        self.0 as usize
    }

    /// Returns the hosts of all possible servers.
    pub(crate) fn servers() -> impl Iterator<Item = Self> {
        (1..PLAYERS_FROM).map(Self)
    }
}

impl From<ServerId> for HostId {
    fn from(server: ServerId) -> Self {
        Self(server.0)
    }
}
