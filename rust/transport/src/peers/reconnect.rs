//! Keeps a server connected to a peer by reconnecting with backoff.

use std::{
    mem,
    net::SocketAddr,
    sync::Arc,
    task::{Context, Poll},
    time::{Duration, Instant},
};

use quinn_proto::{ClientConfig, ConnectionError, ConnectionHandle};
use synced_protocol::{
    id::ServerId, link::CloseCode, log_throttle::LogThrottle, peer::PeerAddress,
};
use tokio::task::JoinSet;

use super::{config::PeerEndpointConfig, quic_config, refusals};
use crate::{
    address::host_port::HostPort,
    clock,
    cluster::{ClusterVerifier, cluster_verifier},
    connection::{event::ConnectionEnd, manager::ConnectionManager},
    limits,
};

pub(super) type PeerManager = ConnectionManager<ServerId>;

/// Connects to one peer, and reconnects whenever the connection is lost. Runs on the server with
/// the lower id.
#[derive(Debug)]
pub(super) struct Reconnector {
    config: Arc<PeerEndpointConfig>,
    peer: PeerAddress,
    state: State,
    /// Counts the regular attempts, which cycle through the addresses of the peer's host.
    attempt_count: usize,
    backoff: ReconnectBackoff,
    unreachable_log: LogThrottle<String>,
}

#[derive(Debug)]
enum State {
    /// `last_address` is that of a connection that was just lost.
    Waiting {
        until: Instant,
        last_address: Option<SocketAddr>,
    },
    Connecting(Box<Round>),
    Connected {
        since: Instant,
        address: Option<SocketAddr>,
    },
}

/// The attempts until the peer accepts or refuses one. They overlap, so that a recovered peer is
/// reached without a retransmission timeout.
#[derive(Debug)]
struct Round {
    config: ClientConfig,
    verifier: Arc<ClusterVerifier>,
    began_at: Instant,
    /// The time of the next regular attempt.
    regular_at: Instant,
    /// The time and address of the next fast attempt.
    fast: Option<(Instant, SocketAddr)>,
    lookups: JoinSet<Result<SocketAddr, String>>,
    attempts: Vec<(ConnectionHandle, Attempt)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Attempt {
    /// Has a timeout that is long enough for a distant peer.
    Regular,
    /// Has a short timeout, so that few are pending at a time.
    Fast,
    /// The peer has responded, so no other attempt runs.
    Answered,
}

impl Reconnector {
    pub(super) fn new(config: Arc<PeerEndpointConfig>, peer: PeerAddress) -> Self {
        Self {
            config,
            peer,
            state: State::Waiting {
                until: clock::quic_now(),
                last_address: None,
            },
            attempt_count: 0,
            backoff: ReconnectBackoff::default(),
            unreachable_log: LogThrottle::new(limits::PEER_FAILURES_LOGGED_MAX),
        }
    }

    pub(super) fn owns(&self, handle: ConnectionHandle) -> bool {
        let State::Connecting(round) = &self.state else {
            return false;
        };
        round.attempts.iter().any(|(own, _)| *own == handle)
    }

    /// The time of the next [`poll`](Self::poll).
    pub(super) fn deadline(&self) -> Option<Instant> {
        match &self.state {
            State::Waiting { until, .. } => Some(*until),
            State::Connecting(round) => match round.attempts[..] {
                [(_, Attempt::Answered)] => None,
                _ => Some(
                    round
                        .fast
                        .map_or(round.regular_at, |(at, _)| at.min(round.regular_at)),
                ),
            },
            State::Connected { .. } => None,
        }
    }

    /// Starts the attempts that are due.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, manager: &mut PeerManager) {
        if self.deadline().is_some()
            && let Err(why) = self.start_attempts(cx, clock::quic_now(), manager)
        {
            self.give_up(&why, manager);
        }
    }

    fn start_attempts(
        &mut self,
        cx: &mut Context<'_>,
        now: Instant,
        manager: &mut PeerManager,
    ) -> Result<(), String> {
        if let State::Waiting {
            until,
            last_address,
        } = self.state
            && until <= now
        {
            self.state = State::Connecting(Box::new(self.new_round(now, last_address)?));
        }
        let State::Connecting(round) = &mut self.state else {
            return Ok(());
        };
        let name = self.config.credentials.cluster().as_str();
        let mut connect = |address, attempt, timeout| {
            let handle = manager.connect(round.config.clone(), address, name, timeout);
            handle
                .map(|handle| round.attempts.push((handle, attempt)))
                .map_err(|error| error.to_string())
        };
        if round.regular_at <= now {
            round.regular_at = now + limits::PEER_RECONNECT_INTERVAL;
            self.attempt_count += 1;
            round
                .lookups
                .spawn(resolve(self.peer.address.clone(), self.attempt_count));
        }
        while let Poll::Ready(Some(lookup)) = round.lookups.poll_join_next(cx) {
            connect(
                lookup.map_err(|error| error.to_string())??,
                Attempt::Regular,
                limits::PEER_CONNECT_TIMEOUT,
            )?;
        }
        if let Some((_, address)) = round.fast.take_if(|(at, _)| *at <= now)
            && now < round.began_at + limits::PEER_FAST_RECONNECT_PERIOD
        {
            round.fast = Some((now + limits::PEER_FAST_RECONNECT_INTERVAL, address));
            connect(address, Attempt::Fast, limits::PEER_FAST_RECONNECT_TIMEOUT)?;
        }
        Ok(())
    }

    fn new_round(&self, now: Instant, last_address: Option<SocketAddr>) -> Result<Round, String> {
        let verifier = cluster_verifier(&self.config.credentials, Some(self.peer.server));
        let config = quic_config::client_config(
            &self.config.credentials,
            verifier.clone(),
            quic_config::peer_protocols(&self.config.versions),
            self.config.segmentation_offload,
        );
        Ok(Round {
            config: config.map_err(|error| error.to_string())?,
            verifier,
            began_at: now,
            regular_at: now,
            fast: last_address.map(|address| (now, address)),
            lookups: JoinSet::new(),
            attempts: Vec::new(),
        })
    }

    /// The first response aborts all other attempts, to avoid redundant handshakes.
    pub(super) fn on_responded(&mut self, handle: ConnectionHandle, manager: &mut PeerManager) {
        let State::Connecting(round) = &mut self.state else {
            return;
        };
        round.lookups = JoinSet::new();
        for (other, _) in mem::replace(&mut round.attempts, vec![(handle, Attempt::Answered)]) {
            if other != handle {
                manager.abort_handshake(other, CloseCode::Done, "");
            }
        }
        manager.extend_handshake(handle, limits::PEER_CONNECT_TIMEOUT);
    }

    pub(super) fn on_connected(&mut self, address: Option<SocketAddr>) {
        self.state = State::Connected {
            since: clock::quic_now(),
            address,
        };
    }

    pub(super) fn on_failed(
        &mut self,
        handle: ConnectionHandle,
        end: &ConnectionEnd,
        manager: &mut PeerManager,
    ) {
        let State::Connecting(round) = &mut self.state else {
            return;
        };
        let is_fast = round.attempts.contains(&(handle, Attempt::Fast));
        round.attempts.retain(|(other, _)| *other != handle);
        match round.verifier.rejection().map(str::to_owned) {
            Some(rejection) => self.give_up(&rejection, manager),
            None if !is_timeout(end) => self.give_up(&refusals::describe_end(end), manager),
            None if is_fast => {}
            None => self.log_unreachable("no answer"),
        }
    }

    pub(super) fn on_closed(&mut self, end: &ConnectionEnd) {
        if let State::Connected { since, address } = self.state {
            let now = clock::quic_now();
            self.backoff.after_connection(now - since, end);
            self.state = State::Waiting {
                until: now + self.backoff.next(),
                last_address: address,
            };
        }
    }

    /// Aborts all attempts, and waits before the next round.
    pub(super) fn end_round(&mut self, manager: &mut PeerManager) {
        let waiting = State::Waiting {
            until: clock::quic_now() + self.backoff.next(),
            last_address: None,
        };
        if let State::Connecting(round) = mem::replace(&mut self.state, waiting) {
            for (handle, _) in round.attempts {
                manager.abort_handshake(handle, CloseCode::Done, "");
            }
        }
    }

    fn give_up(&mut self, why: &str, manager: &mut PeerManager) {
        self.log_unreachable(why);
        self.end_round(manager);
    }

    /// Each reason is throttled separately, so that a frequent reason does not hide a rare one.
    fn log_unreachable(&mut self, why: &str) {
        let PeerAddress { server, address } = &self.peer;
        match self.unreachable_log.check(clock::now(), why.to_owned()) {
            Some(suppressed) => {
                tracing::warn!(suppressed, "no connection to {server} at {address}: {why}");
            }
            None => tracing::debug!("no connection to {server} at {address}: {why}"),
        }
    }
}

async fn resolve(address: String, attempt: usize) -> Result<SocketAddr, String> {
    let host_port = address
        .parse::<HostPort>()
        .map_err(|error| error.to_string())?;
    let addresses = host_port.resolve().await?;
    Ok(addresses[attempt % addresses.len()])
}

const fn is_timeout(end: &ConnectionEnd) -> bool {
    matches!(end, ConnectionEnd::Lost(ConnectionError::TimedOut))
}

/// The delay before the next attempt, which doubles with each refusal.
#[derive(Debug, Default)]
struct ReconnectBackoff(Duration);

impl ReconnectBackoff {
    /// Resets the delay if the connection was stable or timed out. Any other short-lived connection
    /// may have been refused, so the backoff continues.
    fn after_connection(&mut self, time: Duration, end: &ConnectionEnd) {
        if time >= limits::PEER_STABLE_TIME_MIN || is_timeout(end) {
            self.0 = Duration::ZERO;
        }
    }

    fn next(&mut self) -> Duration {
        let next = (self.0 * 2).clamp(limits::PEER_BACKOFF_MIN, limits::PEER_BACKOFF_MAX);
        mem::replace(&mut self.0, next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cluster::{CertificateAuthority, Credentials},
        connection::{
            event::{ConnectionEvent, HandshakeEvent},
            policy::PEER_POLICY,
        },
        limits::{
            PEER_BACKOFF_MAX, PEER_BACKOFF_MIN, PEER_FAST_RECONNECT_PERIOD, PEER_STABLE_TIME_MIN,
        },
        socket::{portable, testing::loopback_socket},
    };

    #[tokio::test(start_paused = true)]
    async fn a_lost_peer_is_retried_quickly_at_first_with_few_pending_attempts() {
        clock::simulate();
        let (silent, own) = (
            loopback_socket(),
            portable::wrap(loopback_socket(), None).unwrap(),
        );
        let address = silent.local_addr().unwrap();
        let authority = CertificateAuthority::new(&"cluster".parse().unwrap()).unwrap();
        let issued = authority
            .server(ServerId(1), &["localhost".to_owned()])
            .unwrap();
        let config = PeerEndpointConfig::new(address, Credentials::issued(&issued).unwrap());
        let mut manager = PeerManager::new(&PEER_POLICY, own, Default::default(), Arc::default());
        let peer = PeerAddress {
            server: ServerId(2),
            address: address.to_string(),
        };
        let mut reconnector = Reconnector::new(Arc::new(config), peer);
        reconnector.on_connected(Some(address));
        reconnector.on_closed(&ConnectionEnd::Lost(ConnectionError::TimedOut));

        let per_period = |interval: Duration| PEER_FAST_RECONNECT_PERIOD.div_duration_f32(interval);
        let regular = per_period(limits::PEER_RECONNECT_INTERVAL);
        for expected in [
            regular + per_period(limits::PEER_FAST_RECONNECT_INTERVAL),
            regular,
        ] {
            let (mut failed, cx) = (0.0, &mut Context::from_waker(std::task::Waker::noop()));
            for _ in 0..PEER_FAST_RECONNECT_PERIOD.as_millis() {
                manager.receive(cx, clock::now());
                while let Some(ConnectionEvent::Handshake(
                    handle,
                    HandshakeEvent::Failed(failure),
                )) = manager.next_event()
                {
                    reconnector.on_failed(handle, &failure.end, &mut manager);
                    failed += 1.0;
                }
                reconnector.poll(cx, &mut manager);
                manager.transmit();
                let State::Connecting(round) = &reconnector.state else {
                    panic!("the round has ended")
                };
                assert!(round.attempts.len() < limits::PEER_HANDSHAKES_UNVALIDATED_MAX);
                tokio::time::advance(Duration::from_millis(1)).await;
            }
            assert!(
                (failed - expected).abs() < 0.1 * expected,
                "{failed} of {expected}"
            );
        }
    }

    #[test]
    fn the_delay_doubles_and_resets_after_a_stable_connection_or_a_timeout() {
        let [refused, timed_out] =
            [ConnectionError::Reset, ConnectionError::TimedOut].map(ConnectionEnd::Lost);
        let short = PEER_STABLE_TIME_MIN - Duration::from_millis(1);
        let mut backoff = ReconnectBackoff::default();
        assert_eq!(backoff.next(), Duration::ZERO);
        assert_eq!(backoff.next(), PEER_BACKOFF_MIN);
        assert_eq!(backoff.next(), 2 * PEER_BACKOFF_MIN);
        let later: Vec<_> = (0..10).map(|_| backoff.next()).collect();
        assert!(
            later.is_sorted() && later[9] == PEER_BACKOFF_MAX,
            "{later:?}"
        );
        backoff.after_connection(short, &refused);
        assert_eq!(backoff.next(), PEER_BACKOFF_MAX);
        backoff.after_connection(PEER_STABLE_TIME_MIN, &refused);
        assert_eq!(backoff.next(), Duration::ZERO);
        assert_eq!(backoff.next(), PEER_BACKOFF_MIN);
        backoff.after_connection(short, &timed_out);
        assert_eq!(backoff.next(), Duration::ZERO);
    }
}
