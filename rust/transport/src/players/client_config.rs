//! The configuration of a client.

use std::{sync::Arc, time::Duration};

use crate::{
    address::server_address::ServerAddress, conditioner::control::NetworkConditioner, limits,
    socket::simulated::PacketNetwork, tls::trust::Trust,
};

/// The configuration of a client endpoint.
#[derive(Debug, Clone)]
pub struct ClientEndpointConfig {
    /// The server, or the servers of a cluster. A fingerprint in the address takes precedence over
    /// `trust`.
    pub server: ServerAddress,
    /// The server certificates to accept.
    pub trust: Trust,
    /// How long one [`Output::Connect`](synced_protocol::link::Output::Connect) may take.
    pub connect_timeout: Duration,
    /// Whether to use generic segmentation offload (GSO). Disable it to see individual packets in a
    /// capture on the loopback interface.
    pub segmentation_offload: bool,
    /// A simulated network to use instead of the system's sockets.
    pub network: Option<Arc<dyn PacketNetwork>>,
    /// Emulates a bad network on the system's sockets.
    pub conditioner: Option<NetworkConditioner>,
}

impl ClientEndpointConfig {
    /// Creates a configuration with the default [`Trust`] and
    /// [`CONNECT_TIMEOUT`](limits::CONNECT_TIMEOUT).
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
