//! The server's QUIC endpoint for players.

use std::{net::SocketAddr, sync::Arc};

use synced_protocol::link::{CloseCode, Logic};

use crate::{
    carrier::{path::CarrierPath, socket::CarrierSocket},
    connection::{
        group::{ConnectionGroup, NoPeers},
        listener::Listener,
        policy::{ConnectionPolicy, PLAYER_POLICY},
    },
    driver::{
        event_loop::Driver,
        signals::{StopSignal, Waker},
        thread::{self, DriverHandle},
    },
    error::TransportError,
    http::handover::HttpSender,
    limits,
    lockstep::participant,
    players::{quic_config, server::ServerConnections},
    socket::simulated::PacketNetwork,
    stats::TransportStats,
    tls::{
        fingerprint::Fingerprint, identity::ServerIdentity, served_certificate::ServedCertificate,
    },
    tunnel::server::{config::TcpConfig, listener::TcpPort},
};

/// The configuration of a server's port for players.
#[derive(Debug, Clone)]
pub struct ServerEndpointConfig {
    /// The UDP address to bind. The unspecified IPv6 address also accepts IPv4. Port 0 selects a
    /// free port.
    pub listen: SocketAddr,
    /// The fallback for players whose network blocks UDP. A simulated network has none.
    pub tcp: Option<TcpConfig>,
    /// A further way for players to connect.
    pub carrier: Option<CarrierPath>,
    /// Receives the clients of HTTP/3 on the UDP port and of HTTP/1.1 on the TCP port. If `None`,
    /// they are refused.
    pub http: Option<HttpSender>,
    /// The certificate and its key.
    pub identity: ServerIdentity,
    /// A certificate of a public authority, for the clients that pin no fingerprint.
    pub public_identity: Option<ServerIdentity>,
    /// The maximum number of connections, including handshakes in progress. Further connections are
    /// refused.
    pub connections_max: usize,
    /// Whether to use generic segmentation offload (GSO). Disable it to see individual packets in a
    /// capture on the loopback interface.
    pub segmentation_offload: bool,
    /// The code with which connections are closed when the server stops.
    pub close_code: CloseCode,
    /// A simulated network to use instead of the system's sockets.
    pub network: Option<Arc<dyn PacketNetwork>>,
}

impl ServerEndpointConfig {
    /// Creates a configuration that allows [`CONNECTIONS_MAX`](limits::CONNECTIONS_MAX)
    /// connections.
    #[must_use]
    pub fn new(listen: SocketAddr, identity: ServerIdentity) -> Self {
        Self {
            listen,
            tcp: Some(TcpConfig::default()),
            carrier: None,
            http: None,
            identity,
            public_identity: None,
            connections_max: limits::CONNECTIONS_MAX,
            segmentation_offload: true,
            close_code: CloseCode::ServerStopping,
            network: participant::network(),
        }
    }
}

/// A server that has bound its port but has not been started.
#[derive(Debug)]
pub struct ServerEndpoint {
    listener: Listener,
    tcp: Option<TcpPort>,
    carrier: Option<Arc<CarrierSocket>>,
    http: Option<HttpSender>,
    fingerprint: Fingerprint,
    policy: &'static ConnectionPolicy,
    connections_max: usize,
    close_code: CloseCode,
    stats: Arc<TransportStats>,
}

impl ServerEndpoint {
    /// Binds the address. The system queues packets until the server starts.
    ///
    /// # Errors
    /// Returns [`TransportError::Bind`] or [`TransportError::BindTcp`] if an address cannot be
    /// bound.
    pub fn bind(config: ServerEndpointConfig) -> Result<Self, TransportError> {
        let certificate = ServedCertificate::new(config.identity.clone(), config.public_identity);

        let server = quic_config::server_config(
            certificate.clone(),
            config.segmentation_offload,
            config.http.is_some(),
        )?;
        let listener = Listener::bind(
            config.listen,
            config.network.as_ref(),
            &config.identity,
            "players",
            server,
        )?;
        let tcp = match config.tcp.filter(|_| config.network.is_none()) {
            Some(tcp) => {
                TcpPort::bind(tcp, listener.local_addr(), certificate, config.http.clone())?
            }
            None => None,
        };
        let carrier = config.carrier.map(|path| path.claim()).transpose()?;
        Ok(Self {
            listener,
            tcp,
            carrier: carrier.map(CarrierSocket::of_host),
            http: config.http,
            fingerprint: config.identity.fingerprint(),
            policy: &PLAYER_POLICY,
            connections_max: config.connections_max,
            close_code: config.close_code,
            stats: Arc::default(),
        })
    }

    /// Returns the bound address, including the port that the system chose.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.listener.local_addr()
    }

    /// Returns the bound TCP address, if there is one.
    #[must_use]
    pub fn tcp_addr(&self) -> Option<SocketAddr> {
        self.tcp.as_ref().map(TcpPort::local_addr)
    }

    /// The fingerprint that clients pin to trust this server.
    #[must_use]
    pub fn fingerprint(&self) -> Fingerprint {
        self.fingerprint
    }

    /// The endpoint's counters.
    #[must_use]
    pub fn stats(&self) -> Arc<TransportStats> {
        self.stats.clone()
    }

    /// Drives `logic` until it finishes or `stop` is signalled, then returns the logic. Must be
    /// called within a tokio runtime, ideally a dedicated `current_thread` runtime.
    ///
    /// At shutdown, every connection delivers its queued data and is closed with the configured
    /// code.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if a timer or socket poller cannot be created.
    pub async fn run<L: Logic + Send>(
        self,
        logic: L,
        waker: Waker,
        stop: StopSignal,
    ) -> Result<L, TransportError> {
        Ok(*self.into_driver(logic, NoPeers)?.run(waker, stop).await)
    }

    /// Like [`run`](Self::run), but on a new thread with its own runtime.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if a thread, runtime, timer or socket poller cannot be
    /// created.
    pub fn spawn<L: Logic + Send + 'static>(
        self,
        logic: L,
        waker: Waker,
    ) -> Result<DriverHandle<L>, TransportError> {
        thread::spawn("synced-server", self.stats(), None, |stop| {
            Ok(self.into_driver(logic, NoPeers)?.run(waker, stop))
        })
    }

    pub(crate) fn into_driver<L: Logic + Send, P: ConnectionGroup<L>>(
        self,
        logic: L,
        peers: P,
    ) -> Result<Driver<L, ServerConnections, P>, TransportError> {
        let players = ServerConnections::start(
            self.listener,
            (self.tcp, self.carrier),
            self.http,
            self.policy,
            self.connections_max,
            self.close_code,
            self.stats,
        )?;
        Ok(Driver::new(logic, players, peers)?.with_load_meter())
    }
}

#[cfg(test)]
mod tests {
    use std::{assert_matches, sync::mpsc};

    use synced_protocol::link::{ConnectionId, Event, Output, Target};

    use super::*;
    use crate::{
        ClientEndpoint, ClientEndpointConfig,
        connection::{http_endpoint::H3, quic_config::client_config},
        testing::EventRecorder,
        tls::trust::TrustPolicy,
    };

    #[test]
    fn a_client_can_connect_with_address_validation() {
        let listen = "127.0.0.1:0".parse().unwrap();
        let config = ServerEndpointConfig::new(listen, ServerIdentity::self_signed().unwrap());
        let mut server = ServerEndpoint::bind(config).unwrap();
        server.policy = &ConnectionPolicy {
            handshakes_unvalidated_max: 0,
            ..PLAYER_POLICY
        };
        let address = server.local_addr().to_string().parse().unwrap();
        let (events, seen) = mpsc::channel();
        let recorder = |first| EventRecorder::new(first, events.clone());
        let client = ClientEndpoint::new(ClientEndpointConfig::new(address)).unwrap();
        let connect = Output::Connect {
            connection: ConnectionId(1),
            to: Target::Configured,
        };
        let _server = server.spawn(recorder(None), Waker::new()).unwrap();
        let _client = client.spawn(recorder(Some(connect)), Waker::new()).unwrap();
        for _ in 0..2 {
            assert_matches!(seen.recv().unwrap(), Event::Connected { .. });
        }
    }

    #[tokio::test]
    #[cfg_attr(
        windows,
        ignore = "Wine lacks the socket options of quinn's own client"
    )]
    async fn http_is_handed_over_after_address_validation_and_a_hello_of_several_packets() {
        let (listen, (sender, mut accepted)) = (
            "127.0.0.1:0".parse().unwrap(),
            tokio::sync::mpsc::channel(1),
        );
        let config = ServerEndpointConfig::new(listen, ServerIdentity::self_signed().unwrap());
        let mut server = ServerEndpoint::bind(ServerEndpointConfig {
            http: Some(sender),
            ..config
        })
        .unwrap();
        server.policy = &ConnectionPolicy {
            handshakes_unvalidated_max: 0,
            ..PLAYER_POLICY
        };
        let (address, (events, seen)) = (server.local_addr(), mpsc::channel());
        let _server = server
            .spawn(EventRecorder::new(None, events), Waker::new())
            .unwrap();

        for other_protocols in [0, 12] {
            let protocols = [vec![vec![b'x'; 250]; other_protocols], vec![H3.to_vec()]].concat();
            let verifier = TrustPolicy::LoopbackOrSystem
                .verifier(address.ip())
                .unwrap();
            let config = client_config(&PLAYER_POLICY, verifier, None, protocols, true).unwrap();
            let connecting =
                quinn::Endpoint::client(listen)
                    .unwrap()
                    .connect_with(config, address, "localhost");
            let _connection = connecting.unwrap().await.unwrap();
            assert!(accepted.recv().await.is_some());
        }
        assert!(seen.try_recv().is_err(), "the logic knows only players");
    }

    #[test]
    fn an_endpoint_can_run_as_a_task_of_any_runtime() {
        fn sendable<T: Send>(_: impl FnOnce(ServerEndpoint, EventRecorder) -> T) {}
        sendable(|server, logic| server.run(logic, Waker::new(), StopSignal::new()));
    }
}
