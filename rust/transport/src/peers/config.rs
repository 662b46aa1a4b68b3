//! The configuration of the port for peers and operators.

use std::{net::SocketAddr, ops::RangeInclusive};

use crate::{cluster::Credentials, http::handover::HttpSender, limits};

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
    /// Receives the operator's and the peers' connections for HTTP/3. If `None`, they are refused.
    pub http: Option<HttpSender>,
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
            http: None,
            segmentation_offload: true,
        }
    }
}
