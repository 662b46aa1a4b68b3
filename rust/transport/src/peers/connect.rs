//! Connects to a peer by starting overlapping attempts until the peer responds.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use quinn::{ClientConfig, Connecting, Connection, ConnectionError, Endpoint};
use synced_protocol::peer::PeerAddress;
use tokio::{
    sync::mpsc,
    task::JoinSet,
    time::{self, Instant, Interval, MissedTickBehavior},
};

use super::{config::PeerEndpointConfig, event::PeerConnectionEvent, quic_config, refusals};
use crate::{
    address::host_port::HostPort,
    cluster::{ClusterVerifier, cluster_verifier},
    limits::{
        PEER_CONNECT_TIMEOUT, PEER_FAST_RECONNECT_INTERVAL, PEER_FAST_RECONNECT_PERIOD,
        PEER_FAST_RECONNECT_TIMEOUT, PEER_RECONNECT_INTERVAL,
    },
};

/// The state that all outgoing peer connections share.
#[derive(Debug, Clone)]
pub(super) struct ConnectContext {
    pub(super) endpoint: Endpoint,
    pub(super) config: Arc<PeerEndpointConfig>,
    pub(super) events: mpsc::Sender<PeerConnectionEvent>,
}

/// The reason why a connection attempt failed.
#[derive(Debug)]
enum AttemptFailure {
    /// A fast reconnect attempt timed out.
    FastTimedOut,
    /// A regular attempt timed out.
    TimedOut,
    /// The peer refused the connection, or this side could not send.
    Refused(String),
}

/// Attempts to connect to one peer until it responds.
///
/// Each attempt starts while earlier attempts are still pending, so that reconnecting to a
/// recovered peer does not wait for a retransmission timeout. The first response aborts all other
/// attempts, to avoid redundant handshakes.
pub(super) struct PeerConnector<'a> {
    context: &'a ConnectContext,
    peer: &'a PeerAddress,
    verifier: Arc<ClusterVerifier>,
    config: ClientConfig,
    pending: JoinSet<Result<Connecting, AttemptFailure>>,
    attempts: usize,
}

impl<'a> PeerConnector<'a> {
    /// `first` is the number of the first attempt. Each attempt's number selects one of the peer's
    /// addresses.
    ///
    /// # Errors
    /// Returns a message if the TLS configuration cannot be built.
    pub(super) fn new(
        context: &'a ConnectContext,
        peer: &'a PeerAddress,
        first: usize,
    ) -> Result<Self, String> {
        let verifier = cluster_verifier(&context.config.credentials, Some(peer.server));
        let config = quic_config::client_config(
            &context.config.credentials,
            verifier.clone(),
            quic_config::peer_protocols(&context.config.versions),
            context.config.segmentation_offload,
        );
        Ok(Self {
            context,
            peer,
            verifier,
            config: config.map_err(|error| error.to_string())?,
            pending: JoinSet::new(),
            attempts: first,
        })
    }

    /// Returns the connection as soon as the peer responds. If `last_address` is given, fast
    /// reconnect attempts are also sent there for a limited time. `on_timeout` is called for each
    /// regular attempt that times out.
    ///
    /// # Errors
    /// Returns the reason if the address cannot be used or either side refuses the connection.
    pub(super) async fn until_connected(
        &mut self,
        last_address: Option<SocketAddr>,
        mut on_timeout: impl FnMut(),
    ) -> Result<Connection, String> {
        let (mut normal, mut fast) = (
            every(PEER_RECONNECT_INTERVAL),
            every(PEER_FAST_RECONNECT_INTERVAL),
        );
        let fast_until = Instant::now() + PEER_FAST_RECONNECT_PERIOD;
        loop {
            let last_address = last_address.filter(|_| Instant::now() < fast_until);
            tokio::select! {
                biased;
                Some(ended) = self.pending.join_next() => match ended {
                    Ok(Ok(handshake)) => match self.finish_handshake(handshake).await {
                        Ok(connection) => return Ok(connection),
                        Err(AttemptFailure::Refused(why)) => return Err(why),
                        Err(
                            AttemptFailure::TimedOut | AttemptFailure::FastTimedOut
                        ) => on_timeout(),
                    },
                    Ok(Err(AttemptFailure::Refused(why))) => return Err(why),
                    Ok(Err(AttemptFailure::TimedOut)) => on_timeout(),
                    Ok(Err(AttemptFailure::FastTimedOut)) => {}
                    Err(error) => return Err(
                        format!("a connection attempt failed with an internal error: {error}")
                    ),
                },
                _ = normal.tick() => self.start_attempt(),
                _ = fast.tick(), if last_address.is_some() => {
                    if let Some(address) = last_address {
                        self.start_fast_attempt(address);
                    }
                }
            }
        }
    }

    /// Completes the handshake, after aborting all other attempts.
    async fn finish_handshake(
        &mut self,
        handshake: Connecting,
    ) -> Result<Connection, AttemptFailure> {
        self.pending.abort_all();
        while self.pending.join_next().await.is_some() {}
        let connected = within(PEER_CONNECT_TIMEOUT, handshake).await;
        connected.map_err(|error| failure(&self.verifier, &error))
    }

    /// Tries the next of the peer's addresses, with a timeout that is long enough for a distant
    /// peer.
    fn start_attempt(&mut self) {
        self.attempts += 1;
        let (attempt, host_port) = (self.attempts, self.peer.address.clone());
        let (context, config) = (self.context.clone(), self.config.clone());
        let verifier = self.verifier.clone();
        self.pending.spawn(async move {
            let address = resolve(&host_port, attempt)
                .await
                .map_err(AttemptFailure::Refused)?;
            first_response(&context, config, address, &verifier, PEER_CONNECT_TIMEOUT).await
        });
    }

    /// Starts an attempt with a short timeout, so that few attempts are pending at a time.
    fn start_fast_attempt(&mut self, address: SocketAddr) {
        let (context, config) = (self.context.clone(), self.config.clone());
        let verifier = self.verifier.clone();
        self.pending.spawn(async move {
            let timeout = PEER_FAST_RECONNECT_TIMEOUT;
            let response = first_response(&context, config, address, &verifier, timeout).await;
            response.map_err(|failure| match failure {
                AttemptFailure::TimedOut => AttemptFailure::FastTimedOut,
                other => other,
            })
        });
    }
}

/// Makes one attempt, and returns when the peer responds.
async fn first_response(
    context: &ConnectContext,
    config: ClientConfig,
    address: SocketAddr,
    verifier: &ClusterVerifier,
    timeout: Duration,
) -> Result<Connecting, AttemptFailure> {
    let name = context.config.credentials.cluster().as_str();
    let mut attempt = context
        .endpoint
        .connect_with(config, address, name)
        .map_err(|error| AttemptFailure::Refused(error.to_string()))?;
    match within(timeout, attempt.handshake_data()).await {
        Ok(_) => Ok(attempt),
        Err(error) => Err(failure(verifier, &error)),
    }
}

async fn within<T>(
    timeout: Duration,
    outcome: impl Future<Output = Result<T, ConnectionError>>,
) -> Result<T, ConnectionError> {
    let outcome = time::timeout(timeout, outcome).await;
    outcome.unwrap_or(Err(ConnectionError::TimedOut))
}

fn failure(verifier: &ClusterVerifier, error: &ConnectionError) -> AttemptFailure {
    match (verifier.rejection(), error) {
        (Some(rejection), _) => AttemptFailure::Refused(rejection.to_owned()),
        (None, ConnectionError::TimedOut) => AttemptFailure::TimedOut,
        (None, error) => AttemptFailure::Refused(refusals::describe(error)),
    }
}

/// Successive attempts cycle through the addresses of the host.
async fn resolve(address: &str, attempt: usize) -> Result<SocketAddr, String> {
    let host_port = address
        .parse::<HostPort>()
        .map_err(|error| error.to_string())?;
    let addresses = host_port.resolve().await?;
    Ok(addresses[attempt % addresses.len()])
}

/// Returns an interval that does not catch up on missed ticks after a stall.
fn every(period: Duration) -> Interval {
    let mut interval = time::interval(period);
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    interval
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, net::UdpSocket};

    use quinn::EndpointConfig;
    use synced_protocol::id::ServerId;

    use super::*;
    use crate::{
        cluster::{CertificateAuthority, Credentials},
        limits::PEER_IDLE_TIMEOUT,
        socket::bound::BoundSocket,
    };

    /// Returns a context for server 1.
    fn context() -> ConnectContext {
        let authority = CertificateAuthority::new(&"cluster".parse().unwrap()).unwrap();
        let issued = authority.server(ServerId(1), &["localhost".to_owned()]);
        let credentials = Credentials::issued(&issued.unwrap()).unwrap();
        let listen = "127.0.0.1:0".parse().unwrap();
        let socket = BoundSocket::at(listen, None).unwrap();
        ConnectContext {
            endpoint: socket.client_endpoint(EndpointConfig::default()).unwrap(),
            config: Arc::new(PeerEndpointConfig::new(listen, credentials)),
            events: mpsc::channel(1).0,
        }
    }

    fn ratio(time: Duration, interval: Duration) -> u64 {
        u64::try_from(time.as_nanos() / interval.as_nanos()).unwrap()
    }

    /// With paused time, the test takes no real time.
    #[tokio::test(start_paused = true)]
    async fn a_lost_peer_is_retried_quickly_at_first_with_few_pending_attempts() {
        let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
        let address = silent.local_addr().unwrap();
        let (context, timeouts) = (context(), Cell::new(0_u64));
        let peer = PeerAddress {
            server: ServerId(2),
            address: address.to_string(),
        };
        let mut connector = PeerConnector::new(&context, &peer, 0).unwrap();
        let connecting =
            connector.until_connected(Some(address), || timeouts.set(timeouts.get() + 1));
        let mut connecting = std::pin::pin!(connecting);
        let mut attempted = 0;
        let mut during = async |span: Duration| {
            assert!(time::timeout(span, &mut connecting).await.is_err());
            let before =
                std::mem::replace(&mut attempted, context.endpoint.stats().outgoing_handshakes);
            (
                attempted - before,
                context.endpoint.open_connections() as u64,
            )
        };

        let normal = ratio(PEER_FAST_RECONNECT_PERIOD, PEER_RECONNECT_INTERVAL);
        let fast = ratio(PEER_FAST_RECONNECT_PERIOD, PEER_FAST_RECONNECT_INTERVAL);
        let (attempts, pending) = during(PEER_FAST_RECONNECT_PERIOD).await;
        assert!(
            (normal + fast / 2..=normal + fast + 2).contains(&attempts),
            "{attempts}"
        );
        // QUIC keeps aborted connections for a while, in case late packets arrive.
        assert!(pending < 40, "{pending}");

        let (attempts, _) = during(PEER_FAST_RECONNECT_PERIOD).await;
        assert!((normal / 2..=normal + 2).contains(&attempts), "{attempts}");
        let (_, pending) = during(PEER_FAST_RECONNECT_PERIOD).await;
        let slow = ratio(PEER_IDLE_TIMEOUT, PEER_RECONNECT_INTERVAL);
        assert!(pending <= slow + 2, "{pending}");
        assert!(
            (normal..=3 * normal).contains(&timeouts.get()),
            "{timeouts:?}"
        );
    }
}
