//! Accepts incoming connections, within the server's limits.

use std::{
    collections::VecDeque,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use quinn::{Endpoint, Incoming};
use tokio::task::{AbortHandle, JoinSet};

use super::{
    handshake_rate::{Address, HandshakeRate},
    policy::ConnectionPolicy,
    slots::{ConnectionSlot, ConnectionSlots},
};
use crate::{clock, limits, stats::TransportStats};

/// Applies the limits on incoming connections before any cryptography is done for them.
#[derive(Debug)]
pub(super) struct Acceptor {
    policy: &'static ConnectionPolicy,
    slots: Arc<ConnectionSlots>,
    rate: HandshakeRate,
    stats: Arc<TransportStats>,
}

#[derive(Debug, PartialEq, Eq)]
enum IncomingDecision {
    Accept,
    /// Ask the client to validate its address with a Retry packet (RFC 9000 section 8.1.2).
    Retry,
    Refuse,
}

impl Acceptor {
    pub(super) fn new(
        policy: &'static ConnectionPolicy,
        slots: Arc<ConnectionSlots>,
        stats: Arc<TransportStats>,
    ) -> Self {
        let rate = HandshakeRate::default();
        Self {
            policy,
            slots,
            rate,
            stats,
        }
    }

    /// Runs `handshake` for each admitted connection, until the endpoint is closed. `client_of`
    /// returns the address that the limits apply to.
    pub(super) async fn run<F: Future<Output = ()> + Send + 'static>(
        mut self,
        endpoint: Endpoint,
        client_of: impl Fn(SocketAddr) -> IpAddr,
        handshake: impl Fn(Incoming, ConnectionSlot) -> F,
    ) {
        let mut handshakes = JoinSet::new();
        let mut from_loopback = VecDeque::<AbortHandle>::new();
        loop {
            let incoming = tokio::select! {
                biased;
                Some(_) = handshakes.join_next() => continue,
                incoming = endpoint.accept() => incoming,
            };
            let Some(incoming) = incoming else { return };
            let client = client_of(incoming.remote_address());
            let Some((incoming, slot)) = self.admit(incoming, client, handshakes.len()) else {
                continue;
            };
            let is_loopback = client.to_canonical().is_loopback();
            let task = handshakes.spawn(handshake(incoming, slot));
            if is_loopback && let Some(max) = self.policy.loopback_handshakes_max {
                from_loopback.retain(|task| !task.is_finished());
                from_loopback.push_back(task);
                if from_loopback.len() > max
                    && let Some(oldest) = from_loopback.pop_front()
                {
                    oldest.abort();
                }
            }
        }
    }

    fn admit(
        &mut self,
        incoming: Incoming,
        client: IpAddr,
        handshakes: usize,
    ) -> Option<(Incoming, ConnectionSlot)> {
        let validated = incoming.remote_address_validated();
        let mut decision = decide(
            handshakes,
            self.policy.handshakes_unvalidated_max,
            validated,
        );
        let address = if validated {
            Address::Validated
        } else {
            Address::Unvalidated
        };
        if decision == IncomingDecision::Accept
            && self.policy.limits_handshake_rate
            && !self.rate.admits(clock::now(), client, address)
        {
            decision = if validated {
                tracing::debug!(%client, "refused: too many handshakes from this network");
                IncomingDecision::Refuse
            } else {
                IncomingDecision::Retry
            };
        }
        match decision {
            IncomingDecision::Accept => match self.slots.take(client) {
                Some(slot) => return Some((incoming, slot)),
                None => tracing::debug!(%client, "refused: no free connection for this network"),
            },
            IncomingDecision::Retry => {
                if let Err(error) = incoming.retry() {
                    error.into_incoming().refuse();
                }
                return None;
            }
            IncomingDecision::Refuse => {}
        }
        self.stats.count_refused();
        incoming.refuse();
        None
    }
}

fn decide(in_progress: usize, unvalidated_max: usize, validated: bool) -> IncomingDecision {
    if in_progress >= unvalidated_max && !validated {
        IncomingDecision::Retry
    } else if in_progress >= limits::HANDSHAKES_MAX {
        IncomingDecision::Refuse
    } else {
        IncomingDecision::Accept
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use quinn::EndpointConfig;
    use tokio::sync::{mpsc, oneshot};

    use super::*;
    use crate::{
        ServedCertificate, ServerIdentity, Trust, connection::policy::PEER_POLICY,
        players::quic_config, socket::bound::BoundSocket, tls::trust::TrustPolicy,
    };

    #[tokio::test]
    async fn a_new_loopback_handshake_aborts_the_oldest_unfinished_handshake() {
        let listen = "127.0.0.1:0".parse().unwrap();
        let certificate = ServedCertificate::new(&ServerIdentity::self_signed().unwrap());
        let config = quic_config::server_config(certificate, true, false).unwrap();
        let socket = || BoundSocket::at(listen, None).unwrap();
        let server = socket().server_endpoint(EndpointConfig::default(), config, Ok);
        let server = server.unwrap();
        let address = server.local_addr().unwrap();
        let slots = ConnectionSlots::new(limits::PEER_CONNECTIONS_MAX);
        let (started, mut starts) = mpsc::unbounded_channel();
        let acceptor = Acceptor::new(&PEER_POLICY, slots, Arc::default());
        tokio::spawn(acceptor.run(
            server,
            |remote| remote.ip(),
            move |incoming, slot| {
                let (running, aborted) = oneshot::channel::<()>();
                started.send(aborted).unwrap();
                async move {
                    let _held = (incoming, slot, running);
                    std::future::pending().await
                }
            },
        ));
        let trust = TrustPolicy::new(&Trust::default(), None).unwrap();
        let config =
            quic_config::client_config(trust.verifier(address.ip()).unwrap(), true).unwrap();
        let client = socket().client_endpoint(EndpointConfig::default()).unwrap();
        let (mut attempts, mut handshakes) = (Vec::new(), VecDeque::new());
        for _ in 0..2 * limits::PEER_CONNECTIONS_MAX {
            let attempt = client.connect_with(config.clone(), address, "localhost");
            attempts.push(attempt.unwrap());
            handshakes.push_back(starts.recv().await.unwrap());
            if handshakes.len() > limits::PEER_LOOPBACK_HANDSHAKES_MAX {
                let oldest = handshakes.pop_front().unwrap();
                let aborted = tokio::time::timeout(Duration::from_secs(30), oldest);
                aborted.await.unwrap().unwrap_err();
            }
        }
        // A retransmitted first packet can start an extra handshake.
        handshakes.extend(std::iter::from_fn(|| starts.try_recv().ok()));
        let newest = handshakes.iter_mut().rev();
        for aborted in newest.take(limits::PEER_LOOPBACK_HANDSHAKES_MAX) {
            assert_eq!(aborted.try_recv(), Err(oneshot::error::TryRecvError::Empty));
        }
    }

    #[test]
    fn many_concurrent_handshakes_require_address_validation() {
        let max = limits::HANDSHAKES_UNVALIDATED_MAX;
        let decided = |in_progress, validated| decide(in_progress, max, validated);
        for (in_progress, unvalidated, validated) in [
            (0, IncomingDecision::Accept, IncomingDecision::Accept),
            (max - 1, IncomingDecision::Accept, IncomingDecision::Accept),
            (max, IncomingDecision::Retry, IncomingDecision::Accept),
            (
                limits::HANDSHAKES_MAX,
                IncomingDecision::Retry,
                IncomingDecision::Refuse,
            ),
        ] {
            assert_eq!(decided(in_progress, false), unvalidated, "{in_progress}");
            assert_eq!(decided(in_progress, true), validated, "{in_progress}");
        }
    }
}
