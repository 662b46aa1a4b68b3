//! Peer discovery: determines which servers to connect to.

use std::collections::BTreeMap;

use bytes::Bytes;
use synced_protocol::{
    bytes_io::Reader,
    error::DecodeError,
    id::{GroupId, ServerId},
    peer::PeerAddress,
    store::MemberAddress,
    time::Micros,
};

use super::Consensus;
use crate::{
    codec::{MAX_REPLICAS, put_addresses, read_addresses},
    group::Group,
};

/// The number of servers that a non-member remembers. Beyond this, it drops the servers that were
/// least recently listed in a roster.
const KNOWN_SERVERS_MAX: usize = MAX_REPLICAS;

impl Consensus {
    /// Requests new connections if the members of the roster group have changed.
    pub(super) fn update_connections(&mut self) {
        let group = self.config.roster_group();
        if self.groups.update(group, Group::take_peers_changed) == Some(true) {
            if let Some(roster) = self.groups.get(group) {
                self.peers.set_roster(roster.members());
            }
            self.request_connections();
        }
    }

    /// Whether this server has not joined the cluster yet, or was removed from it.
    pub(super) fn is_nonmember(&self) -> bool {
        self.groups
            .get(self.config.roster_group())
            .is_none_or(Group::is_nonmember)
    }

    /// Encodes the addresses of a group's members for [`Consensus::receive_roster`] on another
    /// server. Returns `None` if this server does not know the members.
    #[must_use]
    pub fn roster(&self, group: GroupId) -> Option<Bytes> {
        let members = self.groups.get(group)?.members();
        if members.voters.is_empty() {
            return None;
        }
        let mut out = Vec::new();
        put_addresses(&mut out, &members.addresses);
        Some(out.into())
    }

    /// Handles member addresses sent by another server. Only a non-member uses them.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if the bytes are not a valid roster from [`Consensus::roster`].
    pub fn receive_roster(&mut self, now: Micros, roster: &[u8]) -> Result<(), DecodeError> {
        let mut reader = Reader::new(roster);
        let servers = read_addresses(&mut reader)?;
        reader.finish()?;
        self.set_now(now);
        let is_listed = |known: &MemberAddress| {
            servers
                .iter()
                .any(|listed| listed.peer.server == known.peer.server)
        };
        self.known_servers.retain(|known| !is_listed(known));
        self.known_servers.extend(servers);
        let too_many = self.known_servers.len().saturating_sub(KNOWN_SERVERS_MAX);
        self.known_servers.drain(..too_many);
        self.request_connections();
        Ok(())
    }

    fn request_connections(&mut self) {
        let peers: Vec<PeerAddress> = self.wanted_connections().into_values().cloned().collect();
        if self.requested_connections.as_ref() != Some(&peers) {
            self.requested_connections = Some(peers.clone());
            self.peers.connect(peers);
        }
    }

    /// Returns all other current and future members. A non-member also connects to the initial
    /// members and to the servers in received rosters.
    fn wanted_connections(&self) -> BTreeMap<ServerId, &PeerAddress> {
        let outside = self.is_nonmember();
        let known_servers = self.known_servers.iter().filter(|_| outside);
        let group = self.groups.get(self.config.roster_group());
        let members = group
            .into_iter()
            .flat_map(|group| &group.members().addresses);
        let targets = group.into_iter().flat_map(Group::target_addresses);
        let addresses = known_servers
            .chain(members)
            .chain(targets)
            .map(|address| &address.peer);
        let mut peers: BTreeMap<ServerId, &PeerAddress> =
            addresses.map(|peer| (peer.server, peer)).collect();
        peers.remove(&self.config.replica.server());
        peers
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};
    use synced_protocol::{id::ReplicaId, store::Members};

    use super::*;
    use crate::{
        RaftConfig, RaftOutput,
        tests::{new_store, server},
    };

    const GROUP: GroupId = GroupId(0);

    fn address(number: u16) -> MemberAddress {
        MemberAddress {
            peer: PeerAddress {
                server: server(number),
                address: format!("peer-{number}:1"),
            },
            players: String::new(),
        }
    }

    /// Returns server 1 of three, which is a member only in incarnation 0.
    fn consensus_of(incarnation: u32) -> Consensus {
        let mut stored = new_store();
        let members = Members {
            addresses: (1..=3).map(address).collect(),
            ..stored.snapshot.members.clone()
        };
        std::sync::Arc::make_mut(&mut stored.snapshot).members = members;
        let config = RaftConfig::new(ReplicaId::new(server(1), incarnation));
        Consensus::new(config, Micros::ZERO, vec![stored]).unwrap()
    }

    /// Returns the requested connections, if they have changed.
    fn requested(consensus: &mut Consensus) -> Option<Vec<u16>> {
        let mut requested = None;
        while let Some(output) = consensus.poll_output() {
            if let RaftOutput::Connect { peers } = output {
                requested = Some(peers.iter().map(|peer| peer.server.0).collect());
            }
        }
        requested
    }

    fn roster(servers: impl IntoIterator<Item = u16>) -> Vec<u8> {
        let servers: Vec<_> = servers.into_iter().map(address).collect();
        let mut out = Vec::new();
        put_addresses(&mut out, &servers);
        out
    }

    #[test]
    fn only_a_non_member_connects_to_servers_from_a_roster() {
        let (mut member, mut outsider) = (consensus_of(0), consensus_of(1));
        assert_eq!(requested(&mut member), Some(vec![2, 3]));
        assert_eq!(requested(&mut outsider), Some(vec![2, 3]));
        let roster_bytes = member.roster(GROUP).unwrap();
        assert_eq!(roster_bytes, roster(1..=3));
        outsider.receive_roster(Micros(1), &roster_bytes).unwrap();
        assert_eq!(
            requested(&mut outsider),
            None,
            "these servers were already known"
        );
        for consensus in [&mut member, &mut outsider] {
            consensus
                .receive_roster(Micros(2), &roster([4, 5]))
                .unwrap();
        }
        assert_eq!(requested(&mut member), None);
        assert_eq!(requested(&mut outsider), Some(vec![2, 3, 4, 5]));
    }

    #[test]
    fn the_least_recently_seen_servers_are_evicted_first() {
        let mut outsider = consensus_of(1);
        let last = 1 + u16::try_from(KNOWN_SERVERS_MAX).unwrap();
        for number in 4..=last {
            outsider
                .receive_roster(Micros(1), &roster([number]))
                .unwrap();
        }
        outsider.receive_roster(Micros(1), &roster([2])).unwrap();
        assert_eq!(requested(&mut outsider), Some((2..=last).collect()));
        outsider
            .receive_roster(Micros(1), &roster([last + 1]))
            .unwrap();
        let known = requested(&mut outsider).unwrap();
        assert_eq!(known.len(), KNOWN_SERVERS_MAX);
        assert!(known.contains(&2) && !known.contains(&3), "{known:?}");
    }

    #[test]
    fn an_invalid_roster_is_rejected_and_changes_nothing() {
        let mut outsider = consensus_of(1);
        requested(&mut outsider);
        let too_many = 4..=4 + u16::try_from(MAX_REPLICAS).unwrap();
        let rejected = outsider.receive_roster(Micros(1), &roster(too_many));
        assert!(rejected.is_err());
        let mut longer = roster([4]);
        longer.push(0);
        assert!(outsider.receive_roster(Micros(1), &longer).is_err());
        assert_eq!(requested(&mut outsider), None);
    }

    proptest! {
        #[test]
        fn any_bytes_decode_to_a_roster_or_an_error(bytes in vec(any::<u8>(), 0..60)) {
            let mut outsider = consensus_of(1);
            requested(&mut outsider);
            if outsider.receive_roster(Micros(1), &bytes).is_err() {
                prop_assert_eq!(requested(&mut outsider), None);
            }
        }
    }
}
