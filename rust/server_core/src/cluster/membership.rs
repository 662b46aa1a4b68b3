//! The members of a Raft group and their leader, as of the last Raft event that was handled.

use std::collections::BTreeSet;

use synced_consensus::RaftEvent;
use synced_protocol::{
    id::{ReplicaId, ServerId, Term},
    store::{MemberAddress, Members},
};

/// The id of a standalone server.
pub(super) const STANDALONE: ServerId = ServerId(0);

#[derive(Debug)]
pub(crate) struct Membership {
    own_id: ServerId,
    members: Members,
    term: Term,
    leader: Option<ServerId>,
    is_leader: bool,
}

impl Membership {
    pub(super) fn new(own_id: ServerId, members: Members) -> Self {
        Self {
            own_id,
            members,
            term: Term::default(),
            leader: None,
            is_leader: false,
        }
    }

    /// Applies a Raft event. Returns whether the event concerns the leader or the members.
    pub(super) fn update(&mut self, event: &RaftEvent) -> bool {
        match *event {
            RaftEvent::Leading { term } => {
                (self.term, self.leader, self.is_leader) = (term, Some(self.own_id), true)
            }
            RaftEvent::Following { term, leader } => {
                (self.term, self.leader, self.is_leader) = (term, leader, false)
            }
            RaftEvent::MembersChanged(ref members) => self.members.clone_from(members),
            RaftEvent::Committed { .. }
            | RaftEvent::Restored { .. }
            | RaftEvent::SnapshotOffered { .. }
            | RaftEvent::SnapshotWanted => return false,
        }
        true
    }

    pub(crate) const fn own_id(&self) -> ServerId {
        self.own_id
    }

    pub(crate) const fn term(&self) -> Term {
        self.term
    }

    pub(crate) const fn leader(&self) -> Option<ServerId> {
        self.leader
    }

    pub(crate) const fn is_leader(&self) -> bool {
        self.is_leader
    }

    pub(crate) fn is_clustered(&self) -> bool {
        self.own_id != STANDALONE
    }

    /// Whether this server is a voter or a learner.
    pub(crate) fn is_member(&self) -> bool {
        self.contains(self.own_id)
    }

    pub(crate) fn contains(&self, server: ServerId) -> bool {
        self.replicas().any(|replica| replica.server() == server)
    }

    pub(crate) const fn members(&self) -> &Members {
        &self.members
    }

    /// Whether no joint consensus is in progress.
    pub(crate) const fn is_stable(&self) -> bool {
        self.members.outgoing.is_empty()
    }

    /// Whether the voters are exactly these servers.
    pub(crate) fn has_voters(&self, servers: &[ServerId]) -> bool {
        self.members.voters.len() == servers.len()
            && self.voters().all(|voter| servers.contains(&voter))
    }

    /// Returns the latest incarnation of each member, ordered by server.
    pub(crate) fn latest_replicas(&self) -> Vec<ReplicaId> {
        let servers: BTreeSet<_> = self.replicas().map(ReplicaId::server).collect();
        servers
            .into_iter()
            .filter_map(|server| self.members.latest_of(server))
            .collect()
    }

    /// Returns the voters and the learners.
    pub(crate) fn replicas(&self) -> impl Iterator<Item = ReplicaId> {
        self.members
            .voters
            .iter()
            .chain(&self.members.learners)
            .copied()
    }

    pub(crate) fn addresses(&self) -> &[MemberAddress] {
        &self.members.addresses
    }

    pub(crate) fn address_of(&self, server: ServerId) -> Option<&MemberAddress> {
        self.addresses()
            .iter()
            .find(|member| member.peer.server == server)
    }

    /// The number of other members, connected or not.
    pub(super) fn peer_count(&self) -> usize {
        self.addresses().len().saturating_sub(1)
    }

    pub(crate) fn voters(&self) -> impl Iterator<Item = ServerId> {
        self.members.voters.iter().map(|voter| voter.server())
    }
}
