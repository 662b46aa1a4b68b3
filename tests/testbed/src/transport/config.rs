//! The parameters of the simulated transport.

use synced_protocol::time::Micros;

use crate::{
    host::Path,
    path::{NetworkConditions, Retransmission},
};

/// The delays, losses and timeouts of all connections.
#[derive(Debug, Clone, Copy)]
pub struct TransportConfig {
    /// The links between two servers.
    pub peers: LinkConfig,
    /// The links between a player and a server.
    pub players: LinkConfig,
    /// The time until a player's attempt to connect fails.
    pub connect_timeout: Micros,
    /// The rate at which the frames of a connection follow each other.
    pub frame_bytes_per_second: u64,
    /// The same for the bulk lane.
    pub bulk_bytes_per_second: u64,
}

/// The parameters that links of one kind have in common.
#[derive(Debug, Clone, Copy)]
pub struct LinkConfig {
    /// The minimum and mean delay of each path, in microseconds. A change affects only later hosts.
    pub delay_us: [u64; 2],
    /// The loss, and the delay in addition to that of the path.
    pub conditions: NetworkConditions,
    /// How packet loss delays frames.
    pub retransmission: Retransmission,
    /// The longest time until an end notices that its connection is silent.
    pub idle_timeout: Micros,
}

impl TransportConfig {
    pub(super) const fn link(&self, (from, to): Path) -> &LinkConfig {
        if from.is_server() && to.is_server() {
            &self.peers
        } else {
            &self.players
        }
    }
}
