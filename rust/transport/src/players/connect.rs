//! Connects a client to a server: resolves names, tries addresses and transports in parallel,
//! retries until the timeout.

use std::{
    fmt,
    future::{pending, poll_fn},
    net::{IpAddr, SocketAddr},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    task::{Poll, ready},
};

use quinn_proto::{ConnectionError, ConnectionHandle, Side};
use rustls::pki_types::CertificateDer;
use synced_protocol::{
    internal_error,
    link::{CloseReason, ConnectionId, Target},
};
use tokio::task::JoinSet;

use super::{
    client_config::ClientEndpointConfig,
    event::{carrier_lost, close_reason},
    quic_config,
};
use crate::{
    address::{host_port::HostPort, tcp_route::TcpRoute},
    carrier::{
        alias::CARRIER_HOST_NAME,
        path::{CarrierEnd, CarrierPath},
        socket::CarrierSocket,
    },
    clock,
    conditioner::socket::ConditionedSocket,
    connection::{
        event::{ConnectionEnd, ConnectionEvent, HandshakeEvent},
        manager::ConnectionManager,
        policy::{CARRIER_POLICY, PLAYER_POLICY},
        quic::{self, NO_APPLICATION_PROTOCOL},
        quic_config::{carrier_transport, client_endpoint_config},
    },
    driver::blocking::blocking,
    error::TransportError,
    limits,
    sanitize::sanitize,
    socket::{bound::BoundSocket, udp::Socket},
    stats::TransportStats,
    timer::{self, CoarseTimer},
    tls::trust::{TrustPolicy, TrustVerifier},
    tunnel::client::{
        dialer::{Dialer, OpenTunnel},
        socket::FallbackSocket,
    },
};

/// Connects to one of the configured servers, or to the target of a redirect.
#[derive(Debug)]
pub(crate) struct Connector {
    config: ClientEndpointConfig,
    policy: TrustPolicy,
    carrier: Option<Arc<CarrierEnd>>,
    /// How many connections to the configured servers have been attempted.
    attempt_count: AtomicUsize,
    stats: Arc<TransportStats>,
}

type Manager = ConnectionManager<ConnectionId>;

/// A connection that has completed its handshake, with its socket.
#[derive(Debug)]
pub(super) struct EstablishedConnection {
    pub(super) manager: Box<Manager>,
    pub(super) handle: ConnectionHandle,
    pub(super) remote: SocketAddr,
    /// `None` if the connection cannot run over TCP.
    pub(super) fallback: Option<Arc<FallbackSocket>>,
    pub(super) carrier: Option<Arc<CarrierSocket>>,
}

/// The reason why connecting to one address failed. Variants are ordered from least to most
/// informative.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ConnectFailure {
    /// This machine cannot send to the address, for example because it has no IPv6 support.
    Impossible(String),
    /// The server did not respond. The attempt is retried.
    TimedOut,
    Unreachable(String),
    Untrusted(String),
}

impl ConnectFailure {
    /// Returns `None` if the server has not responded.
    fn reason(self) -> Option<CloseReason> {
        match self {
            Self::TimedOut => None,
            Self::Untrusted(text) => Some(CloseReason::Untrusted(text)),
            Self::Unreachable(text) | Self::Impossible(text) => {
                Some(CloseReason::Unreachable(text))
            }
        }
    }
}

impl Connector {
    pub(crate) fn new(config: ClientEndpointConfig) -> Result<Self, TransportError> {
        Ok(Self {
            policy: TrustPolicy::new(&config.trust, config.server.fingerprint())?,
            carrier: config
                .carrier
                .as_ref()
                .map(CarrierPath::claim)
                .transpose()?,
            config,
            attempt_count: AtomicUsize::new(0),
            stats: Arc::default(),
        })
    }

    pub(crate) fn stats(&self) -> Arc<TransportStats> {
        self.stats.clone()
    }

    /// Returns the configuration of one attempt, and its verifier. May block to read the system's
    /// root certificates.
    pub(crate) fn quic_config(
        &self,
        host: &str,
        server: IpAddr,
    ) -> Result<(quinn::ClientConfig, Arc<TrustVerifier>), TransportError> {
        let verifier = self.policy.for_host(host).verifier(server)?;
        let mut config =
            quic_config::client_config(verifier.clone(), self.config.segmentation_offload)?;
        if self.carrier.is_some() {
            config.transport_config(carrier_transport(Side::Client));
        }
        Ok((config, verifier))
    }

    /// Connects within the configured timeout, or returns the reason for the failure.
    pub(super) async fn connect(
        self: Arc<Self>,
        to: Target,
    ) -> Result<EstablishedConnection, CloseReason> {
        if let Some(carrier) = &self.carrier {
            return self.connect_over(carrier, to).await;
        }
        let targets = self.targets(to)?;
        timer::timeout(self.config.connect_timeout, self.retry(&targets))
            .await
            .unwrap_or_else(|| Err(self.timeout_reason(&targets)))
    }

    /// Opens no socket, so a host cannot learn a guest's address by referring it elsewhere.
    async fn connect_over(
        self: &Arc<Self>,
        carrier: &Arc<CarrierEnd>,
        to: Target,
    ) -> Result<EstablishedConnection, CloseReason> {
        if matches!(to, Target::At(_)) {
            return Err(CloseReason::Unreachable(
                "a carrier leads only to its host".to_owned(),
            ));
        }
        let attempt = carrier.while_connected(async {
            let (socket, address) = CarrierSocket::of_guest(carrier.clone());
            let manager = Manager::new(
                &CARRIER_POLICY,
                self.conditioned(socket.clone()),
                client_endpoint_config(),
                self.stats(),
            );
            let established = self
                .establish(Box::new(manager), address, CARRIER_HOST_NAME)
                .await?;
            Ok(EstablishedConnection {
                carrier: Some(socket),
                ..established
            })
        });
        let timeout = self.config.connect_timeout;
        let silence = || {
            CloseReason::Unreachable(format!(
                "no answer over the carrier within {timeout:?}; check that the other game hosts a \
                 session with its end of the carrier"
            ))
        };
        let ended = timer::timeout(timeout, attempt).await.ok_or_else(silence)?;
        ended
            .ok_or_else(carrier_lost)?
            .map_err(|failure: ConnectFailure| failure.reason().unwrap_or_else(silence))
    }

    fn targets(&self, to: Target) -> Result<Vec<HostPort>, CloseReason> {
        match to {
            Target::Configured => Ok(self.rotated_hosts()),
            Target::At(address) => match address.parse() {
                Ok(target) => Ok(vec![target]),
                Err(error) => Err(CloseReason::Unreachable(error.to_string())),
            },
        }
    }

    /// Each connection starts with a different server, so that a faulty server cannot block the
    /// others forever.
    fn rotated_hosts(&self) -> Vec<HostPort> {
        let mut targets = self.config.server.hosts().to_vec();
        let first = self.attempt_count.fetch_add(1, Relaxed) % targets.len();
        targets.rotate_left(first);
        targets
    }

    async fn retry(
        self: &Arc<Self>,
        targets: &[HostPort],
    ) -> Result<EstablishedConnection, CloseReason> {
        loop {
            let attempts = targets
                .iter()
                .map(|target| self.clone().connect_to_host(target.clone()));
            match happy_eyeballs(attempts).await {
                Ok(established) => return Ok(established),
                Err(failure) => failure.reason().map_or(Ok(()), Err)?,
            }
        }
    }

    async fn connect_to_host(
        self: Arc<Self>,
        target: HostPort,
    ) -> Result<EstablishedConnection, ConnectFailure> {
        let mut addresses = target
            .resolve()
            .await
            .map_err(ConnectFailure::Unreachable)?;
        addresses.truncate(limits::ADDRESSES_MAX);
        let attempt = |address| self.clone().connect_to_address(address, target.clone());
        happy_eyeballs(addresses.into_iter().map(attempt)).await
    }

    /// Races UDP against a tunnel.
    async fn connect_to_address(
        self: Arc<Self>,
        address: SocketAddr,
        target: HostPort,
    ) -> Result<EstablishedConnection, ConnectFailure> {
        let dialer = Dialer::new(self.config.server.tcp(), &target, address);
        let Some(dialer) = dialer.filter(|_| self.config.network.is_none()) else {
            return self.handshake(address, target.host(), None).await;
        };
        let over = |tunnel| self.handshake(address, target.host(), Some((dialer.clone(), tunnel)));
        let over_tcp = async {
            if !self.config.udp_history.was_blocked() {
                timer::sleep(limits::UDP_HEAD_START).await;
            }
            over(Some(dialer.open().await)).await
        };
        let (result, is_tunneled) = tokio::select! {
            biased;
            result = over(None) => (result, false),
            result = over_tcp => (result, true),
        };
        result.inspect(|_| self.config.udp_history.record(is_tunneled))
    }

    /// Connects over UDP, or through the open tunnel of `fallback`.
    async fn handshake(
        self: &Arc<Self>,
        address: SocketAddr,
        host: &str,
        fallback: Option<(Dialer, Option<OpenTunnel>)>,
    ) -> Result<EstablishedConnection, ConnectFailure> {
        let (manager, fallback) = self
            .manager_for(address, fallback)
            .map_err(|error| ConnectFailure::Impossible(format!("{address}: {error}")))?;
        let established = self.establish(manager, address, host).await?;
        Ok(EstablishedConnection {
            fallback,
            ..established
        })
    }

    /// Runs a handshake on the socket of `manager`, and verifies the server.
    async fn establish(
        self: &Arc<Self>,
        mut manager: Box<Manager>,
        address: SocketAddr,
        host: &str,
    ) -> Result<EstablishedConnection, ConnectFailure> {
        let impossible =
            |error: &dyn fmt::Display| ConnectFailure::Impossible(format!("{address}: {error}"));
        let (connector, name) = (self.clone(), host.to_owned());
        let (config, verifier) = blocking(move || connector.quic_config(&name, address.ip()))
            .await
            .map_err(|error| impossible(&error))?
            .map_err(|error| impossible(&error))?;
        let handle = manager
            .connect(config, address, host, self.config.connect_timeout)
            .map_err(|error| impossible(&error))?;
        secure(&mut manager)
            .await
            .map_err(|end| connect_failure(address, end, &verifier))?;
        self.check_contact(&manager.certificates(handle), address)?;
        Ok(EstablishedConnection {
            manager,
            handle,
            remote: quic::canonical(address),
            fallback: None,
            carrier: None,
        })
    }

    /// Every connection passes this before the logic can send on it, whether it is a reconnection,
    /// a referral, a standby or a tunnel.
    fn check_contact(
        &self,
        chain: &[CertificateDer<'static>],
        address: SocketAddr,
    ) -> Result<(), ConnectFailure> {
        if self.config.contact.meet(chain) || !matches!(self.policy, TrustPolicy::FirstUse(_)) {
            return Ok(());
        }
        Err(ConnectFailure::Untrusted(format!(
            "{address}: this is not the server that the session began with; join again, and \
             compare the verification codes"
        )))
    }

    /// Each attempt uses a new socket, because the machine's network may have changed.
    fn manager_for(
        &self,
        remote: SocketAddr,
        fallback: Option<(Dialer, Option<OpenTunnel>)>,
    ) -> std::io::Result<(Box<Manager>, Option<Arc<FallbackSocket>>)> {
        let bound = BoundSocket::to_reach(remote.ip(), self.config.network.as_ref())?;
        let mut config = client_endpoint_config();
        let mut socket = bound.register(Side::Client, &mut config)?;
        let fallback =
            fallback.map(|(dialer, tunnel)| FallbackSocket::new(socket.clone(), dialer, tunnel));
        if let Some(both) = &fallback {
            socket = both.clone();
        }
        let socket = self.conditioned(socket);
        Ok((
            Box::new(Manager::new(&PLAYER_POLICY, socket, config, self.stats())),
            fallback,
        ))
    }

    fn conditioned(&self, socket: Arc<dyn Socket>) -> Arc<dyn Socket> {
        match self.config.conditioner.clone() {
            Some(conditioner) => Arc::new(ConditionedSocket::new(socket, conditioner)),
            None => socket,
        }
    }

    fn timeout_reason(&self, targets: &[HostPort]) -> CloseReason {
        let names: Vec<_> = targets.iter().map(HostPort::to_string).collect();
        let or_tcp = match self.config.server.tcp() {
            TcpRoute::Off => "",
            _ => ", or its TCP port if this network blocks UDP",
        };
        CloseReason::Unreachable(format!(
            "no answer from {} within {:?}; check that the server is running and that its UDP \
             port is reachable{or_tcp}",
            names.join(", "),
            self.config.connect_timeout,
        ))
    }
}

/// Runs the handshake of a manager's only connection.
async fn secure(manager: &mut Manager) -> Result<(), ConnectionEnd> {
    let mut timer = CoarseTimer::new();
    poll_fn(|cx| {
        loop {
            manager.receive(cx, clock::now());
            let next_turn = manager.transmit();
            while let Some(ConnectionEvent::Handshake(_, event)) = manager.next_event() {
                match event {
                    HandshakeEvent::Secured => return Poll::Ready(Ok(())),
                    HandshakeEvent::Failed(failure) => return Poll::Ready(Err(failure.end)),
                    HandshakeEvent::Responded | HandshakeEvent::Opened => {}
                }
            }
            ready!(timer.poll_until(cx, next_turn));
        }
    })
    .await
}

/// Happy Eyeballs (RFC 8305): starts each attempt without waiting for the previous attempt to fail,
/// and returns the first established connection.
async fn happy_eyeballs<A>(
    mut attempts: impl ExactSizeIterator<Item = A>,
) -> Result<EstablishedConnection, ConnectFailure>
where
    A: Future<Output = Result<EstablishedConnection, ConnectFailure>> + Send + 'static,
{
    let (mut running, mut outcome) = (JoinSet::new(), ConnectFailure::Impossible(String::new()));
    loop {
        if let Some(attempt) = attempts.next() {
            running.spawn(attempt);
        }
        let next_attempt = async {
            match attempts.len() {
                0 => pending().await,
                _ => timer::sleep(limits::CONNECTION_ATTEMPT_DELAY).await,
            }
        };
        tokio::select! {
            biased;
            ended = running.join_next() => match ended {
                Some(Ok(Ok(established))) => return Ok(established),
                Some(Ok(Err(failure))) => outcome = outcome.max(failure),
                Some(Err(error)) => internal_error!(
                    "a connection attempt failed: {error}"
                ),
                None => return Err(outcome),
            },
            () = next_attempt => {}
        }
    }
}

fn connect_failure(
    address: SocketAddr,
    end: ConnectionEnd,
    verifier: &TrustVerifier,
) -> ConnectFailure {
    if let Some(rejection) = verifier.rejection() {
        return ConnectFailure::Untrusted(format!("{address}: {rejection}"));
    }
    let ConnectionEnd::Lost(error) = end else {
        return ConnectFailure::Unreachable(format!("{address}: {}", close_reason(end)));
    };
    let text = match error {
        ConnectionError::TimedOut => return ConnectFailure::TimedOut,
        ConnectionError::ConnectionClosed(close)
            if close.error_code == quinn::TransportErrorCode::CONNECTION_REFUSED =>
        {
            "the server refused the connection; it may be full or stopping".to_owned()
        }
        ConnectionError::ConnectionClosed(close)
            if u64::from(close.error_code) == NO_APPLICATION_PROTOCOL =>
        {
            "the remote endpoint is not a synced server".to_owned()
        }
        error => sanitize(error),
    };
    ConnectFailure::Unreachable(format!("{address}: {text}"))
}

#[cfg(test)]
mod tests {
    use std::{assert_matches, net::UdpSocket, sync::mpsc};

    use super::*;
    use crate::{
        ServerEndpoint, ServerEndpointConfig, ServerIdentity, Waker, testing::EventRecorder,
    };

    fn connector(servers: &str) -> Arc<Connector> {
        let config = ClientEndpointConfig::new(servers.parse().unwrap());
        Arc::new(Connector::new(config).unwrap())
    }

    fn race(addresses: &[SocketAddr]) -> Result<EstablishedConnection, ConnectFailure> {
        let connector = connector("localhost");
        let attempts = addresses.iter().map(|&address| {
            connector
                .clone()
                .connect_to_address(address, "localhost".parse().unwrap())
        });
        let runtime = crate::driver::thread::runtime().unwrap();
        runtime.block_on(happy_eyeballs(attempts))
    }

    #[test]
    fn addresses_that_fail_or_time_out_do_not_block_the_next_one() {
        let listen = "127.0.0.1:0".parse().unwrap();
        let config = ServerEndpointConfig::new(listen, ServerIdentity::self_signed().unwrap());
        let server = ServerEndpoint::bind(config).unwrap();
        let live = server.local_addr();
        let silent = UdpSocket::bind(listen).unwrap();
        let impossible = "127.0.0.1:0".parse().unwrap();
        let recorder = EventRecorder::new(None, mpsc::channel().0);
        let _server = server.spawn(recorder, Waker::new()).unwrap();
        let established = race(&[silent.local_addr().unwrap(), impossible, live]).unwrap();
        assert_eq!(established.remote, live);
    }

    #[test]
    fn each_connection_starts_with_a_different_server_and_tries_them_all() {
        let connector = connector("a:1,b:2,c:3");
        let orders: Vec<String> = (0..4)
            .map(|_| {
                let order = connector.targets(Target::Configured).unwrap();
                order.iter().map(HostPort::host).collect()
            })
            .collect();
        assert_eq!(orders, ["abc", "bca", "cab", "abc"]);
    }

    #[test]
    fn only_the_target_server_is_tried() {
        let connector = connector("a:1,b:2");
        let to = |address: &str| connector.targets(Target::At(address.to_owned()));
        assert_eq!(to("[::1]:9").unwrap(), ["[::1]:9".parse().unwrap()]);
        assert_matches!(to("no port:x"), Err(CloseReason::Unreachable(_)));
    }

    #[test]
    fn the_most_informative_failure_is_reported() {
        let rising = [
            ConnectFailure::Impossible("no IPv6".to_owned()),
            ConnectFailure::TimedOut,
            ConnectFailure::Unreachable("refused".to_owned()),
            ConnectFailure::Untrusted("another certificate".to_owned()),
        ];
        assert!(rising.is_sorted());
    }
}
