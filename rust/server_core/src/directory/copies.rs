//! The definition of a room's health: which of its copies count, and whether they are enough.

use synced_consensus::GroupPresence;
use synced_protocol::{
    id::{ReplicaId, ServerId},
    limits::MAX_VOTERS,
};

use super::{
    record::{CopyState, RoomRecord},
    state::DirectoryState,
};
use crate::{cluster::Cluster, config::RoomsConfig, health::RoomHealth};

/// The copies of a room or of the directory, as this server sees them now.
#[derive(Debug, Default)]
pub(crate) struct Copies {
    members: usize,
    /// The number of members that can vote, which an outdated one can.
    votes: usize,
    /// For each member, its server if the copy is reachable, intact and current.
    current: [Option<ServerId>; MAX_VOTERS],
    needs_repair: bool,
}

impl Copies {
    pub(crate) fn of(room: &RoomRecord, cluster: &Cluster) -> Self {
        let state = |member| room.copy_state(member);
        Self::count(&room.status.members, &room.damaged, state, cluster)
    }

    /// Counts the copies on some voters of the directory.
    pub(crate) fn of_directory(voters: &[ReplicaId], cluster: &Cluster) -> Self {
        Self::count(voters, &[], |_| CopyState::Current, cluster)
    }

    fn count(
        members: &[ReplicaId],
        damaged: &[ServerId],
        state: impl Fn(ReplicaId) -> CopyState,
        cluster: &Cluster,
    ) -> Self {
        let mut copies = Self {
            members: members.len(),
            ..Self::default()
        };
        for (&member, current) in members.iter().zip(&mut copies.current) {
            let server = member.server();
            // Placement takes care of these two cases.
            let live = cluster.live_replica(server);
            let Some(live) = live.filter(|_| !damaged.contains(&server)) else {
                continue;
            };
            let state = if live == member {
                state(member)
            } else {
                CopyState::Missing
            };
            copies.votes += usize::from(state != CopyState::Missing);
            copies.needs_repair |= state != CopyState::Current;
            *current = (state == CopyState::Current).then_some(server);
        }
        copies
    }

    /// Returns the servers with a current copy.
    pub(crate) fn current(&self) -> impl Iterator<Item = ServerId> {
        self.current.iter().take(self.members).flatten().copied()
    }

    /// Whether a running server lacks its copy or a part of it. Only a loaded room can send that.
    pub(crate) const fn needs_repair(&self) -> bool {
        self.needs_repair
    }

    /// The default room is assumed to have a majority until it has reported its members.
    pub(crate) const fn has_majority(&self) -> bool {
        self.members == 0 || 2 * self.votes > self.members
    }

    /// Returns the health of a room that should have `wanted` copies.
    pub(crate) fn health(&self, wanted: usize) -> RoomHealth {
        if !self.has_majority() {
            RoomHealth::Unavailable
        } else if self.members > 0 && self.current().count() < wanted.max(self.members) {
            RoomHealth::Degraded
        } else {
            RoomHealth::Healthy
        }
    }

    /// Whether the current copies on the other servers are a majority of the members. They must
    /// also be one of `target`, unless it is empty, because a move can complete at any moment.
    pub(crate) fn can_spare(&self, server: ServerId, target: &[ServerId]) -> bool {
        let others = || self.current().filter(|other| *other != server);
        let in_target = others().filter(|other| target.contains(other)).count();
        2 * others().count() > self.members && (target.is_empty() || 2 * in_target > target.len())
    }
}

/// Returns the number of copies that a room should have on the cluster's present servers.
pub(crate) fn wanted(room: &RoomRecord, state: &DirectoryState, config: &RoomsConfig) -> usize {
    let staying = state.servers().filter(|(_, server)| !server.is_leaving);
    staying.take(room.replicas(config)).count()
}

/// Compares this server's copy with the room's last report, without loading it. Returns `None`
/// unless the directory lists this server's present disk as an undamaged member in a cluster.
pub(crate) fn own_state(room: &RoomRecord, cluster: &Cluster) -> Option<CopyState> {
    let (own, consensus) = (cluster.replica(), cluster.consensus());
    let is_listed = room.status.members.contains(&own) && !room.damaged.contains(&own.server());
    (is_listed && cluster.is_clustered()).then(|| match consensus.intact_until(room.id) {
        Some(index) if index >= room.status.index => CopyState::Current,
        Some(_) => CopyState::Outdated,
        // An original member creates its copy, with its vote, when it opens the room.
        None if room.is_original && consensus.presence(room.id) == GroupPresence::Absent => {
            CopyState::Outdated
        }
        None => CopyState::Missing,
    })
}
