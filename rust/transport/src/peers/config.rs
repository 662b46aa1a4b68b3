//! The configuration of the port for peers and operators.

use std::{net::SocketAddr, ops::RangeInclusive};

use crate::{cluster::Credentials, limits};

/// How a server accepts connections from other servers and from operators.
#[derive(Debug, Clone)]
pub struct PeerEndpointConfig {
    /// The UDP address to bind, another one than for players. This server also connects from it, so the others must be reachable
    /// from it.
    pub listen: SocketAddr,
    /// The certificate, which says which server of which cluster this is.
    pub credentials: Credentials,
    /// The supported versions of the protocol between servers.
    pub versions: RangeInclusive<u16>,
    /// Whether the system may be given several packets at once (GSO). Without it, a capture on loopback shows each packet by
    /// itself.
    pub segmentation_offload: bool,
}

impl PeerEndpointConfig {
    /// A server at `listen` that supports [`PEER_VERSIONS`](limits::PEER_VERSIONS).
    #[must_use]
    pub fn new(listen: SocketAddr, credentials: Credentials) -> Self {
        Self {
            listen,
            credentials,
            versions: limits::PEER_VERSIONS,
            segmentation_offload: true,
        }
    }
}
