//! The members of the cluster and their leader, as of the last Raft event that was handled.

use synced_consensus::RaftEvent;
use synced_protocol::{
    id::{ServerId, Term},
    message::{Leader, ServerEntry},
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
                (self.term, self.leader, self.is_leader) = (term, Some(self.own_id), true);
                if self.is_clustered() {
                    tracing::info!(term = term.0, "this server is the leader");
                }
            }
            RaftEvent::Following { term, leader } => {
                (self.term, self.leader, self.is_leader) = (term, leader, false);
                match leader {
                    Some(leader) => tracing::info!(term = term.0, "{leader} is the leader"),
                    None if self.is_clustered() => {
                        tracing::info!(term = term.0, "the leader is unknown")
                    }
                    None => {}
                }
            }
            RaftEvent::MembersChanged(ref members) => self.members.clone_from(members),
            RaftEvent::Committed { .. }
            | RaftEvent::Restored { .. }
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
        let mut replicas = self.members.voters.iter().chain(&self.members.learners);
        replicas.any(|replica| replica.server() == self.own_id)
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

    pub(super) fn voters(&self) -> impl Iterator<Item = ServerId> {
        self.members.voters.iter().map(|voter| voter.server())
    }

    /// Returns a leader update for clients. The servers are ordered by how likely they are to lead
    /// next: connected voters by id, then disconnected voters, then the current leader.
    pub(super) fn leader_update(&self, is_connected: impl Fn(ServerId) -> bool) -> Leader {
        let is_up = |server| server == self.own_id || is_connected(server);
        let mut voters: Vec<_> = self.voters().collect();
        voters
            .sort_unstable_by_key(|&server| (Some(server) == self.leader, !is_up(server), server));
        voters.dedup();
        let entry = |server| {
            let address = self.address_of(server)?.players.clone();
            Some(ServerEntry {
                server,
                address,
                is_up: is_up(server),
            })
        };
        Leader {
            from: self.own_id,
            term: self.term,
            leader: self.leader,
            serves: false,
            go_to: None,
            servers: voters.into_iter().filter_map(entry).collect(),
            room: None,
        }
    }
}
