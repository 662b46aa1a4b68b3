//! The client's QUIC endpoint.

use std::{
    sync::{Arc, atomic::AtomicUsize},
    time::Duration,
};

use synced_protocol::link::Logic;

use crate::{
    address::server_address::ServerAddress,
    conditioner::control::NetworkConditioner,
    connection::group::NoPeers,
    driver::{
        event_loop::Driver,
        signals::{StopSignal, Waker},
        thread::{self, ClientThread, DriverHandle},
    },
    error::TransportError,
    limits,
    players::{connect::Connector, connections::PlayerConnections, role::EndpointRole},
    socket::simulated::PacketNetwork,
    stats::TransportStats,
    tls::trust::{Trust, TrustPolicy},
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

/// A client that does not run yet. It sends nothing before its logic asks to connect.
#[derive(Debug)]
pub struct ClientEndpoint {
    connector: Connector,
    stats: Arc<TransportStats>,
}

impl ClientEndpoint {
    /// Reads the files that `config` names.
    ///
    /// # Errors
    /// If a file with root certificates cannot be used.
    pub fn new(config: ClientEndpointConfig) -> Result<Self, TransportError> {
        let connector = Connector {
            policy: TrustPolicy::new(&config.trust, config.server.fingerprint())?,
            servers: config.server,
            connect_timeout: config.connect_timeout,
            segmentation_offload: config.segmentation_offload,
            network: config.network,
            conditioner: config.conditioner,
            attempt_count: AtomicUsize::new(0),
        };
        Ok(Self {
            connector,
            stats: Arc::default(),
        })
    }

    /// The endpoint's counters.
    #[must_use]
    pub fn stats(&self) -> Arc<TransportStats> {
        self.stats.clone()
    }

    /// Drives `logic` until it is finished or `stop` is signalled, then returns it. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// If the system refuses a resource that the endpoint needs.
    pub async fn run<L: Logic + Send>(
        self,
        logic: L,
        waker: Waker,
        stop: StopSignal,
    ) -> Result<L, TransportError> {
        Ok(self.into_driver(logic)?.run(waker, stop).await)
    }

    /// Like [`run`](Self::run), in a thread and runtime of its own.
    ///
    /// # Errors
    /// If the system refuses a thread or a runtime.
    pub fn spawn<L: Logic + Send + 'static>(
        self,
        logic: L,
        waker: Waker,
    ) -> Result<DriverHandle<L>, TransportError> {
        let runtime = thread::runtime()?;
        let driver = {
            let _within = runtime.enter();
            self.into_driver(logic)?
        };
        thread::spawn("synced-client", runtime, driver, waker)
    }

    /// Like [`run`](Self::run), in a thread that many clients may share.
    ///
    /// # Errors
    /// If the system refuses a resource that the endpoint needs.
    pub fn spawn_in<L: Logic + Send + 'static>(
        self,
        thread: &ClientThread,
        logic: L,
        waker: Waker,
    ) -> Result<DriverHandle<L>, TransportError> {
        let driver = {
            let _within = thread.runtime().enter();
            self.into_driver(logic)?
        };
        Ok(thread.spawn(driver, waker))
    }

    fn into_driver<L: Logic + Send>(self, logic: L) -> Result<Driver<L, NoPeers>, TransportError> {
        let role = EndpointRole::Client(Arc::new(self.connector));
        Driver::new(logic, PlayerConnections::new(role, self.stats), NoPeers)
    }
}
