//! The configuration of the port for peers and operators.

use std::{net::SocketAddr, ops::RangeInclusive, time::Duration};

use crate::{cluster::Credentials, limits};

/// The configuration of a server's port for peers and operators.
#[derive(Debug, Clone)]
pub struct PeerEndpointConfig {
    /// The UDP address to bind, which must differ from the address for players. Outgoing peer
    /// connections also use this address, so all peers must be reachable from it.
    pub listen: SocketAddr,
    /// The credentials that identify this server and its cluster.
    pub credentials: Credentials,
    /// The supported versions of the peer protocol.
    pub versions: RangeInclusive<u16>,
    /// The idle timeout of incoming connections. A server without peers can use a longer one than
    /// [`PEER_IDLE_TIMEOUT`](limits::PEER_IDLE_TIMEOUT), so that an operator's request survives a
    /// stall.
    pub idle_timeout: Duration,
    /// Whether to use generic segmentation offload (GSO). Disable it to see individual packets in a
    /// capture on the loopback interface.
    pub segmentation_offload: bool,
}

impl PeerEndpointConfig {
    /// Creates a configuration that supports [`PEER_VERSIONS`](limits::PEER_VERSIONS).
    #[must_use]
    pub fn new(listen: SocketAddr, credentials: Credentials) -> Self {
        Self {
            listen,
            credentials,
            versions: limits::PEER_VERSIONS,
            idle_timeout: limits::PEER_IDLE_TIMEOUT,
            segmentation_offload: true,
        }
    }
}
