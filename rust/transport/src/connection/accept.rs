//! Accepts incoming connections, within the server's limits.

use std::{
    collections::VecDeque,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use super::{
    handshake_packets::HandshakePackets,
    members::MemberAddresses,
    policy::ConnectionPolicy,
    port_rate::{Address, PortRate, site_of},
    slots::{ConnectionSlot, ConnectionSlots, first_of_largest_holder},
};
use crate::{clock, limits, stats::TransportStats, tunnel::server::registry::Tunnels};

/// Applies the limits on incoming connections before any cryptography is done for them.
/// `H` names a connection.
#[derive(Debug)]
pub(super) struct Acceptor<H> {
    policy: &'static ConnectionPolicy,
    slots: Arc<ConnectionSlots>,
    packets: HandshakePackets,
    rate: PortRate,
    /// The handshakes in progress, oldest first, each with its client.
    handshakes: VecDeque<(H, IpAddr)>,
    senders: Senders,
    stats: Arc<TransportStats>,
}

/// What a port knows about the senders of its packets.
#[derive(Debug, Clone, Default)]
pub(super) struct Senders {
    pub(super) tunnels: Option<Arc<Tunnels>>,
    pub(super) members: Arc<MemberAddresses>,
}

impl Senders {
    /// Returns the address that limits apply to. For a tunnel, that is the client behind it.
    pub(super) fn client(&self, remote: SocketAddr) -> IpAddr {
        let tunnels = self.tunnels.as_ref();
        tunnels.map_or(remote.ip(), |tunnels| tunnels.client(remote))
    }
}

/// The answer to an incoming connection.
#[derive(Debug)]
pub(super) enum Admission<H> {
    /// The caller must end the displaced connection, if there is one.
    Accept(ConnectionSlot, Option<H>),
    /// Ask the client to validate its address with a Retry packet (RFC 9000 section 8.1.2).
    Retry,
    Refuse,
}

impl<H> Acceptor<H> {
    pub(super) fn new(
        policy: &'static ConnectionPolicy,
        connections_max: usize,
        senders: Senders,
        stats: Arc<TransportStats>,
    ) -> Self {
        Self {
            policy,
            slots: ConnectionSlots::new(connections_max),
            packets: HandshakePackets::new(),
            rate: PortRate::of_handshakes(),
            handshakes: VecDeque::new(),
            senders,
            stats,
        }
    }

    pub(super) const fn handshake_timeout(&self) -> Duration {
        self.policy.handshake_timeout
    }

    /// Counts a packet of a handshake, and returns whether to read it.
    pub(super) fn admits_packet(&mut self, remote: SocketAddr) -> bool {
        let client = self.senders.client(remote);
        self.packets.admits(clock::now(), remote, client) || self.senders.members.contains(client)
    }

    /// Forgets the handshakes that have ended.
    pub(super) fn retain(&mut self, is_in_progress: impl Fn(&H) -> bool) {
        self.handshakes
            .retain(|(handshake, _)| is_in_progress(handshake));
    }

    /// Counts an admitted handshake. Returns an older one that the caller must abort for it.
    pub(super) fn begin(&mut self, handshake: H, client: IpAddr) -> Option<H> {
        self.handshakes.push_back((handshake, client));
        let is_local = |index: &usize| site_of(self.handshakes[*index].1).is_none();
        let oldest = (0..self.handshakes.len())
            .filter(is_local)
            .rev()
            .nth(self.policy.loopback_handshakes_max?)?;
        Some(self.handshakes.remove(oldest)?.0)
    }

    /// `open` lists the established connections with their clients. Only a full port reads it.
    pub(super) fn admit(
        &mut self,
        remote: SocketAddr,
        validated: bool,
        open: impl Iterator<Item = (H, IpAddr)>,
    ) -> Admission<H> {
        let (now, client) = (clock::now(), self.senders.client(remote));
        let is_member = validated && self.senders.members.contains(client);
        if !validated {
            if self.handshakes.len() >= self.policy.handshakes_unvalidated_max
                || self.slots.is_full()
                || !self.rate.admits(now, client, Address::Unvalidated)
            {
                return Admission::Retry;
            }
        } else if !is_member && !self.rate.admits(now, client, Address::Validated) {
            return self.refuse(client, "too many handshakes from this network");
        }
        match self.take_slot(client, is_member, open) {
            Some((slot, displaced)) => Admission::Accept(slot, displaced),
            None => self.refuse(client, "no free connection for this network"),
        }
    }

    fn take_slot(
        &mut self,
        client: IpAddr,
        is_member: bool,
        open: impl Iterator<Item = (H, IpAddr)>,
    ) -> Option<(ConnectionSlot, Option<H>)> {
        let has_room_for_handshake = self.handshakes.len() < limits::HANDSHAKES_MAX;
        if has_room_for_handshake && !self.slots.is_full() {
            return Some((self.slots.take(client)?, None));
        }
        let slot = self.slots.take_displacing(client)?;
        let newcomer = site_of(client).filter(|_| !is_member);
        if has_room_for_handshake
            && let Some(open) =
                first_of_largest_holder(open, newcomer, limits::NETWORK_CONNECTIONS_MIN)
        {
            return Some((slot, Some(open)));
        }
        let clients = self
            .handshakes
            .iter()
            .map(|(_, client)| *client)
            .enumerate();
        let strangers = clients.filter(|(_, client)| !self.senders.members.contains(*client));
        let oldest = first_of_largest_holder(strangers, newcomer, 0)?;
        Some((slot, Some(self.handshakes.remove(oldest)?.0)))
    }

    fn refuse(&self, client: IpAddr, why: &str) -> Admission<H> {
        tracing::debug!(%client, "refused: {why}");
        self.stats.count_refused();
        Admission::Refuse
    }
}

#[cfg(test)]
mod tests {
    use std::{assert_matches, iter};

    use synced_protocol::id::ServerId;

    use super::*;
    use crate::{
        cluster::Subject,
        connection::policy::{PEER_POLICY, PLAYER_POLICY},
    };

    /// Each handshake is its own slot, so a displaced one frees it.
    type Port = Acceptor<ConnectionSlot>;

    fn port(policy: &'static ConnectionPolicy, connections_max: usize) -> Port {
        Port::new(policy, connections_max, Senders::default(), Arc::default())
    }

    fn ip(host: u8) -> IpAddr {
        [192, 0, 2, host].into()
    }

    fn ask(port: &mut Port, host: u8, validated: bool) -> Admission<ConnectionSlot> {
        port.admit((ip(host), 1).into(), validated, iter::empty())
    }

    /// Tries to begin handshakes that never end.
    fn occupy(port: &mut Port, host: u8, count: usize) {
        for _ in 0..count {
            if let Admission::Accept(slot, _) = ask(port, host, true) {
                port.begin(slot, ip(host));
            }
        }
    }

    fn held(port: &Port, host: u8) -> usize {
        port.handshakes
            .iter()
            .filter(|(_, client)| *client == ip(host))
            .count()
    }

    #[tokio::test(start_paused = true)]
    async fn many_concurrent_handshakes_require_address_validation() {
        let mut port = port(&PEER_POLICY, limits::PEER_CONNECTIONS_MAX);
        occupy(&mut port, 1, limits::PEER_HANDSHAKES_UNVALIDATED_MAX - 1);
        assert_matches!(ask(&mut port, 2, false), Admission::Accept(..));
        occupy(&mut port, 1, 1);
        assert_matches!(ask(&mut port, 2, false), Admission::Retry);
    }

    #[tokio::test(start_paused = true)]
    async fn newcomers_displace_the_unfinished_handshakes_of_the_largest_holder() {
        let mut port = port(&PLAYER_POLICY, limits::CONNECTIONS_MAX);
        (1..=7).for_each(|host| occupy(&mut port, host, 50));
        occupy(&mut port, 100, 30);
        (1..=7).for_each(|host| occupy(&mut port, host, 50));
        assert_eq!(
            (held(&port, 100), port.handshakes.len()),
            (30, limits::HANDSHAKES_MAX)
        );
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_validated_address_of_a_member_is_exempt() {
        let mut port = port(&PEER_POLICY, limits::PEER_CONNECTIONS_MAX);
        let members = port.senders.members.clone();
        members.set_listed(ServerId(1), vec![ip(1)]);
        members.set_proven(Subject::Server(ServerId(2)), ip(2));
        let mut accepted = |host, validated| {
            let answers = (0..500).map(|_| ask(&mut port, host, validated));
            answers
                .filter(|answer| matches!(answer, Admission::Accept(..)))
                .count() as u32
        };
        assert_eq!(accepted(1, false), limits::SITE_HANDSHAKES.burst / 4);
        assert_eq!((accepted(1, true), accepted(2, true)), (500, 500));
        members.remove(ServerId(2));
        assert_eq!(accepted(2, true), limits::SITE_HANDSHAKES.burst);

        (10..200).for_each(|host| occupy(&mut port, host, 1));
        occupy(&mut port, 1, 8);
        (200..250).for_each(|host| occupy(&mut port, host, 1));
        assert_eq!(held(&port, 1), 8);
    }
}
