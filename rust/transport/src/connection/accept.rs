//! Accepts incoming connections, within the server's limits.

use std::sync::Arc;

use quinn::{Endpoint, Incoming};
use tokio::task::JoinSet;

use super::{
    handshake_rate::HandshakeRate,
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

    /// Runs `handshake` for each admitted connection, until the endpoint is closed.
    pub(super) async fn run<F: Future<Output = ()> + Send + 'static>(
        mut self,
        endpoint: Endpoint,
        handshake: impl Fn(Incoming, ConnectionSlot) -> F,
    ) {
        let mut handshakes = JoinSet::new();
        loop {
            let incoming = tokio::select! {
                biased;
                Some(_) = handshakes.join_next() => continue,
                incoming = endpoint.accept() => incoming,
            };
            let Some(incoming) = incoming else { return };
            if let Some((incoming, slot)) = self.admit(incoming, handshakes.len()) {
                handshakes.spawn(handshake(incoming, slot));
            }
        }
    }

    fn admit(
        &mut self,
        incoming: Incoming,
        handshakes: usize,
    ) -> Option<(Incoming, ConnectionSlot)> {
        let client = incoming.remote_address().ip();
        let validated = incoming.remote_address_validated();
        let mut decision = decide(
            handshakes,
            self.policy.handshakes_unvalidated_max,
            validated,
        );
        if decision == IncomingDecision::Accept
            && self.policy.limits_handshake_rate
            && !self.rate.admits(clock::now(), client, validated)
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
