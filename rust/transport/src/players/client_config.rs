//! The configuration of a client.

use std::{sync::Arc, time::Duration};

use crate::{
    address::server_address::ServerAddress, conditioner::control::NetworkConditioner, limits,
    socket::simulated::PacketNetwork, tls::trust::Trust,
};

/// How a client connects to its server.
#[derive(Debug, Clone)]
pub struct ClientEndpointConfig {
    /// The server, or the servers of a cluster. A fingerprint in it takes precedence over `trust`.
    pub server: ServerAddress,
    /// Which certificates are accepted.
    pub trust: Trust,
    /// How long one [`Output::Connect`](synced_protocol::link::Output::Connect) may take.
    pub connect_timeout: Duration,
    /// Whether the system may be given several packets at once (GSO). Without it, a capture on loopback shows each packet by
    /// itself.
    pub segmentation_offload: bool,
    /// A network to use instead of the system's.
    pub network: Option<Arc<dyn PacketNetwork>>,
    /// Emulates a bad network on the system's sockets.
    pub conditioner: Option<NetworkConditioner>,
}

impl ClientEndpointConfig {
    /// A client of `server` with the default [`Trust`] and [`CONNECT_TIMEOUT`](limits::CONNECT_TIMEOUT).
    #[must_use]
    pub fn new(server: ServerAddress) -> Self {
        Self {
            server,
            trust: Trust::default(),
            connect_timeout: limits::CONNECT_TIMEOUT,
            segmentation_offload: true,
            network: None,
            conditioner: None,
        }
    }
}
