//! Accepts incoming connections, within the server's limits.

use std::sync::Arc;

use quinn::{Endpoint, Incoming};
use tokio::{sync::mpsc, task::JoinSet, time};

use super::{
    handshake_rate::HandshakeRate,
    slots::{ConnectionSlot, ConnectionSlots},
    task::{self, ConnectionEvent, EstablishedConnection},
};
use crate::{clock, limits, sanitize::sanitize, stats::TransportStats};

/// Accepts connections of one endpoint as far as the limits allow.
#[derive(Debug, Clone)]
pub(crate) struct Acceptor {
    endpoint: Endpoint,
    slots: Arc<ConnectionSlots>,
    unvalidated_max: usize,
    /// `None` for other servers of a cluster, which retry every few milliseconds.
    rate: Option<HandshakeRate>,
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
    pub(crate) fn new(
        endpoint: Endpoint,
        connections_max: usize,
        unvalidated_max: usize,
        stats: Arc<TransportStats>,
    ) -> Self {
        Self {
            endpoint,
            slots: ConnectionSlots::new(connections_max),
            unvalidated_max,
            rate: None,
            stats,
        }
    }

    /// Limits new connections to [`SITE_HANDSHAKES`](limits::SITE_HANDSHAKES).
    pub(crate) fn with_rate_limit(self) -> Self {
        let rate = Some(HandshakeRate::default());
        Self { rate, ..self }
    }

    pub(crate) fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }

    pub(crate) fn stop_accepting(&self) {
        self.slots.close();
    }

    /// Runs `handshake` for each connection that is accepted, until the endpoint is closed.
    pub(crate) async fn run<G>(mut self, handshake: impl Fn(Incoming, ConnectionSlot) -> G)
    where
        G: Future<Output = ()> + Send + 'static,
    {
        let mut handshakes = JoinSet::new();
        loop {
            let incoming = tokio::select! {
                biased;
                Some(_) = handshakes.join_next() => continue,
                incoming = self.endpoint.accept() => incoming,
            };
            let Some(incoming) = incoming else { return };
            self.on_incoming(incoming, &mut handshakes, &handshake);
        }
    }

    fn on_incoming<G>(
        &mut self,
        incoming: Incoming,
        handshakes: &mut JoinSet<()>,
        handshake: &impl Fn(Incoming, ConnectionSlot) -> G,
    ) where
        G: Future<Output = ()> + Send + 'static,
    {
        let client = incoming.remote_address().ip();
        let validated = incoming.remote_address_validated();
        let mut decision = decide(handshakes.len(), self.unvalidated_max, validated);
        if decision == IncomingDecision::Accept
            && let Some(rate) = &mut self.rate
            && !rate.admits(clock::now(), client, validated)
        {
            decision = if validated {
                tracing::debug!(%client, "refused: its network connects too often");
                IncomingDecision::Refuse
            } else {
                IncomingDecision::Retry
            };
        }
        let slot = match decision {
            IncomingDecision::Accept => self.slots.take(client),
            IncomingDecision::Retry => return send_retry(incoming),
            IncomingDecision::Refuse => return self.refuse(incoming),
        };
        let Some(slot) = slot else {
            tracing::debug!(remote = %incoming.remote_address(), "refused: no connection is free for its network");
            return self.refuse(incoming);
        };
        handshakes.spawn(handshake(incoming, slot));
    }

    fn refuse(&self, incoming: Incoming) {
        self.stats.count_refused();
        incoming.refuse();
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

fn send_retry(incoming: Incoming) {
    if let Err(error) = incoming.retry() {
        error.into_incoming().refuse();
    }
}

/// Completes the handshake of a player's connection.
pub(crate) async fn accept_player(
    incoming: Incoming,
    slot: ConnectionSlot,
    events: mpsc::Sender<ConnectionEvent>,
    stats: Arc<TransportStats>,
) {
    let remote = incoming.remote_address();
    let refused = match time::timeout(limits::HANDSHAKE_TIMEOUT, incoming).await {
        Ok(Ok(connection)) => match task::require_datagrams(&connection) {
            Ok(()) => {
                let established = EstablishedConnection {
                    connection,
                    endpoint: None,
                    slot: Some(slot),
                };
                // Fails only when the driver has ended.
                return drop(
                    events
                        .send(ConnectionEvent::Established(None, established))
                        .await,
                );
            }
            Err(reason) => reason.to_string(),
        },
        Ok(Err(error)) => sanitize(error),
        Err(_) => "the handshake took too long".to_owned(),
    };
    stats.count_refused();
    tracing::debug!(%remote, "refused: {refused}");
}

#[cfg(test)]
mod tests {
    use super::*;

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
