//! The configuration of a client.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use crate::{
    address::server_address::ServerAddress,
    carrier::path::CarrierPath,
    conditioner::control::NetworkConditioner,
    limits,
    lockstep::participant,
    socket::simulated::PacketNetwork,
    tls::{first_contact::FirstContact, trust::Trust},
};

/// The configuration of a client endpoint.
#[derive(Debug, Clone)]
pub struct ClientEndpointConfig {
    /// The server, or the servers of a cluster. A fingerprint in the address takes precedence over
    /// `trust`.
    pub server: ServerAddress,
    /// The server certificates to accept.
    pub trust: Trust,
    /// Records the first server. Share this between endpoints that must reach the same one.
    pub contact: FirstContact,
    /// How long one [`Output::Connect`](synced_protocol::link::Output::Connect) may take.
    pub connect_timeout: Duration,
    /// Whether to use generic segmentation offload (GSO). Disable it to see individual packets in a
    /// capture on the loopback interface.
    pub segmentation_offload: bool,
    /// A simulated network to use instead of the system's sockets.
    pub network: Option<Arc<dyn PacketNetwork>>,
    /// Emulates a bad network.
    pub conditioner: Option<NetworkConditioner>,
    /// Share this between the endpoints of a game, so that each learns from the previous ones.
    pub udp_history: UdpHistory,
    /// Replaces UDP and TCP. Of `server`, only the fingerprint then applies.
    pub carrier: Option<CarrierPath>,
}

impl ClientEndpointConfig {
    /// Creates a configuration with the default [`Trust`] and
    /// [`CONNECT_TIMEOUT`](limits::CONNECT_TIMEOUT).
    #[must_use]
    pub fn new(server: ServerAddress) -> Self {
        Self {
            server,
            trust: Trust::default(),
            contact: FirstContact::default(),
            connect_timeout: limits::CONNECT_TIMEOUT,
            segmentation_offload: true,
            network: participant::network(),
            conditioner: None,
            udp_history: UdpHistory::default(),
            carrier: None,
        }
    }
}

/// Whether the latest connection needed a tunnel. The next ones then give UDP no head start,
/// whichever server they lead to. UDP still wins where it works, because it needs fewer round
/// trips. Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct UdpHistory(Arc<AtomicBool>);

impl UdpHistory {
    pub(super) fn was_blocked(&self) -> bool {
        self.0.load(Relaxed)
    }

    pub(super) fn record(&self, was_blocked: bool) {
        self.0.store(was_blocked, Relaxed);
    }
}
