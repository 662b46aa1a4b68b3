//! Accepts incoming connections, within the server's limits.

use std::{
    collections::VecDeque,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use super::{
    handshake_rate::{Address, HandshakeRate},
    policy::ConnectionPolicy,
    slots::{ConnectionSlot, ConnectionSlots},
};
use crate::{clock, limits, stats::TransportStats, tunnel::server::registry::Tunnels};

/// Applies the limits on incoming connections before any cryptography is done for them.
/// `H` names a handshake.
#[derive(Debug)]
pub(super) struct Acceptor<H> {
    policy: &'static ConnectionPolicy,
    slots: Arc<ConnectionSlots>,
    rate: HandshakeRate,
    /// The handshakes in progress, oldest first, each with whether it comes from loopback.
    handshakes: VecDeque<(H, bool)>,
    tunnels: Option<Arc<Tunnels>>,
    stats: Arc<TransportStats>,
}

/// The answer to an incoming connection.
#[derive(Debug)]
pub(super) enum Admission {
    Accept(ConnectionSlot),
    Retry,
    Refuse,
}

#[derive(Debug, PartialEq, Eq)]
enum IncomingDecision {
    Accept,
    /// Ask the client to validate its address with a Retry packet (RFC 9000 section 8.1.2).
    Retry,
    Refuse,
}

impl<H> Acceptor<H> {
    pub(super) fn new(
        policy: &'static ConnectionPolicy,
        connections_max: usize,
        tunnels: Option<Arc<Tunnels>>,
        stats: Arc<TransportStats>,
    ) -> Self {
        Self {
            policy,
            slots: ConnectionSlots::new(connections_max),
            rate: HandshakeRate::default(),
            handshakes: VecDeque::new(),
            tunnels,
            stats,
        }
    }

    pub(super) const fn handshake_timeout(&self) -> Duration {
        self.policy.handshake_timeout
    }

    /// Forgets the handshakes that have ended.
    pub(super) fn retain(&mut self, is_in_progress: impl Fn(&H) -> bool) {
        self.handshakes
            .retain(|(handshake, _)| is_in_progress(handshake));
    }

    /// Counts an admitted handshake. Returns an older one that the caller must abort for it.
    pub(super) fn begin(&mut self, handshake: H, client: IpAddr) -> Option<H> {
        self.handshakes
            .push_back((handshake, client.to_canonical().is_loopback()));
        let from_loopback = (0..self.handshakes.len()).filter(|index| self.handshakes[*index].1);
        let oldest = from_loopback
            .rev()
            .nth(self.policy.loopback_handshakes_max?)?;
        Some(self.handshakes.remove(oldest)?.0)
    }

    pub(super) fn admit(&mut self, remote: SocketAddr, validated: bool) -> Admission {
        let client = self
            .tunnels
            .as_ref()
            .map_or(remote.ip(), |tunnels| tunnels.client(remote));
        let mut decision = decide(
            self.handshakes.len(),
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
                Some(slot) => return Admission::Accept(slot),
                None => tracing::debug!(%client, "refused: no free connection for this network"),
            },
            IncomingDecision::Retry => return Admission::Retry,
            IncomingDecision::Refuse => {}
        }
        self.stats.count_refused();
        Admission::Refuse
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
