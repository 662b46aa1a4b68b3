//! Membership changes: learners first, then voters by joint consensus (Raft, section 6).
//!
//! A new server joins as a learner and becomes a voter once it has caught up. A new incarnation of
//! a server automatically replaces the previous incarnation in the same way. All voters change at
//! once, and a new leader completes any joint consensus in progress.

use std::collections::BTreeSet;

use synced_protocol::{
    id::{ReplicaId, ServerId},
    limits::MAX_SERVERS,
    store::MemberAddress,
};

use super::{Group, GroupIo};
use crate::{
    codec::{MembershipChange, MembershipStep},
    engine::conf_change,
    error::ChangeError,
    members::{self, TargetMembers},
};

/// A learner has caught up if it lacks at most this many committed entries.
const CAUGHT_UP_ENTRIES: u64 = 64;

/// The differences between current and desired members.
#[derive(Debug, Default)]
struct MembershipPlan {
    /// Replicas that are not members yet.
    learners_to_add: Vec<ReplicaId>,
    /// Learners that are no longer needed.
    learners_to_remove: Vec<ReplicaId>,
    /// The next set of voters, if any is ready.
    voters: Option<BTreeSet<ReplicaId>>,
}

impl Group {
    pub(crate) fn change_members(
        &mut self,
        io: &mut GroupIo<'_>,
        target: TargetMembers,
    ) -> Result<(), ChangeError> {
        if !self.is_serving() || self.leader_transfer.is_some() {
            return Err(ChangeError::NotLeader {
                leader: self.remote_leader(),
            });
        }
        check(&target.servers).map_err(ChangeError::Members)?;
        self.wake(io.now);
        self.target_members = Some(target.servers);
        self.peers_changed = true;
        self.advance_membership(io);
        Ok(())
    }

    /// Proposes the next change, if one is due and none is pending.
    pub(super) fn advance_membership(&mut self, io: &mut GroupIo<'_>) {
        let raft = &self.engine.raft;
        let busy = self.leader_transfer.is_some() || raft.has_pending_conf();
        if !self.is_serving() || busy || self.is_settled(io) {
            return;
        }
        if !self.members.outgoing.is_empty() {
            self.propose_change(io, MembershipChange::default());
        } else if let Some(change) = self.next_change(io) {
            self.propose_change(io, change);
        }
    }

    /// Whether all voters are the latest incarnations and no change is in progress. This is the
    /// case on almost every tick.
    fn is_settled(&self, io: &GroupIo<'_>) -> bool {
        let members = &self.members;
        let is_latest = |voter: &ReplicaId| {
            io.peers
                .replica(voter.server())
                .is_none_or(|latest| latest <= *voter)
        };
        self.target_members.is_none()
            && members.are_settled()
            && members.voters.iter().all(is_latest)
    }

    fn propose_change(&mut self, io: &mut GroupIo<'_>, change: MembershipChange) {
        self.propose_queued(io);
        // raft-rs rejects this while a change is pending; the next tick tries again.
        let _ = self
            .engine
            .propose_conf_change(change.encode().to_vec(), conf_change(&change));
        self.process_ready(io);
    }

    fn next_change(&mut self, io: &GroupIo<'_>) -> Option<MembershipChange> {
        let plan = self.plan(io);
        let single = |step, replicas: &[ReplicaId]| Some(vec![(step, *replicas.first()?)]);
        if let Some(steps) = single(MembershipStep::AddLearner, &plan.learners_to_add)
            .or_else(|| single(MembershipStep::Remove, &plan.learners_to_remove))
        {
            return Some(self.change(false, steps));
        }
        let voters = plan.voters?;
        let now: BTreeSet<ReplicaId> = self.members.voters.iter().copied().collect();
        if voters == now {
            return self.finish();
        }
        // Do not shrink the group while a voter that lost its store is being replaced. That voter
        // counts as failed, and a smaller group tolerates fewer failures.
        let is_being_replaced = |voter: &ReplicaId| {
            io.peers.is_connected(voter.server()) && io.peers.replica(voter.server()) > Some(*voter)
        };
        let is_too_early = voters.len() < now.len() && voters.iter().any(is_being_replaced);
        if is_too_early || !self.has_reachable_quorum(io, &voters) {
            return None;
        }
        let added = voters
            .difference(&now)
            .map(|replica| (MembershipStep::AddVoter, *replica));
        let removed = now
            .difference(&voters)
            .map(|replica| (MembershipStep::Remove, *replica));
        Some(self.change(true, added.chain(removed).collect()))
    }

    fn change(&self, joint: bool, steps: Vec<(MembershipStep, ReplicaId)>) -> MembershipChange {
        let servers: BTreeSet<ServerId> =
            steps.iter().map(|(_, replica)| replica.server()).collect();
        let addresses = self.target_members.iter().flatten().cloned();
        let addresses = addresses.filter(|address| servers.contains(&address.peer.server));
        MembershipChange {
            joint,
            steps,
            addresses: addresses.collect(),
        }
    }

    /// Finishes a change once all target servers are voters. If a server's address has changed,
    /// returns the update for that address. Returns `None` when the change is complete.
    fn finish(&mut self) -> Option<MembershipChange> {
        let target = self.target_members.as_ref()?;
        let known = &self.members.addresses;
        let changed = target
            .iter()
            .find(|address| !known.contains(address))
            .map(|a| a.peer.server);
        match changed.and_then(|server| self.voter(server)) {
            Some(voter) => Some(self.change(false, vec![(MembershipStep::AddVoter, voter)])),
            None => {
                self.target_members = None;
                self.peers_changed = true;
                None
            }
        }
    }

    fn voter(&self, server: ServerId) -> Option<ReplicaId> {
        let mut voters = self.members.voters.iter().copied();
        voters.find(|voter| voter.server() == server)
    }

    fn plan(&self, io: &GroupIo<'_>) -> MembershipPlan {
        let mut plan = MembershipPlan::default();
        let target_replicas = self.target_replicas(io);
        let known: BTreeSet<ReplicaId> = members::all(&self.members).collect();
        let target: BTreeSet<ReplicaId> = target_replicas
            .iter()
            .filter_map(|(_, replica)| *replica)
            .collect();
        plan.learners_to_add = target.difference(&known).copied().collect();
        plan.learners_to_remove = self
            .members
            .learners
            .iter()
            .copied()
            .filter(|l| !target.contains(l))
            .collect();
        plan.voters = self.next_voters(&target_replicas);
        plan
    }

    /// Returns the latest replica of each server that should be a voter, or `None` for a server
    /// that has never made contact.
    fn target_replicas(&self, io: &GroupIo<'_>) -> Vec<(ServerId, Option<ReplicaId>)> {
        let latest = |server: ServerId| {
            let latest = io.peers.replica(server);
            (server, latest.max(self.voter(server)))
        };
        match &self.target_members {
            Some(target) => target
                .iter()
                .map(|address| latest(address.peer.server))
                .collect(),
            None => self
                .members
                .voters
                .iter()
                .map(|voter| latest(voter.server()))
                .collect(),
        }
    }

    /// Returns the next set of voters. New servers are added together once all have caught up. A
    /// new incarnation replaces the previous incarnation as soon as it has caught up.
    fn next_voters(
        &self,
        target_replicas: &[(ServerId, Option<ReplicaId>)],
    ) -> Option<BTreeSet<ReplicaId>> {
        let mut voters = BTreeSet::new();
        let mut all_ready = true;
        for (server, replica) in target_replicas {
            let former = self.voter(*server);
            let ready =
                replica.filter(|replica| former == Some(*replica) || self.has_caught_up(*replica));
            all_ready &= ready.or(former).is_some();
            voters.extend(ready.or(former));
        }
        if all_ready {
            return Some(voters);
        }
        let current = self.members.voters.iter().copied();
        let replaced: BTreeSet<ServerId> = voters.iter().map(|replica| replica.server()).collect();
        let voting: BTreeSet<ServerId> = self.members.voters.iter().map(|v| v.server()).collect();
        voters.retain(|replica| voting.contains(&replica.server()));
        voters.extend(current.filter(|voter| !replaced.contains(&voter.server())));
        Some(voters).filter(|voters| voters.iter().ne(self.members.voters.iter()))
    }

    /// Whether a majority of these voters is reachable. If not, the change would leave the group
    /// without a quorum, and could not even be undone.
    fn has_reachable_quorum(&self, io: &GroupIo<'_>, voters: &BTreeSet<ReplicaId>) -> bool {
        let is_latest = |voter: ReplicaId| io.peers.replica(voter.server()) == Some(voter);
        let is_reachable_voter = |voter: ReplicaId| {
            voter == self.own || (is_latest(voter) && self.is_reachable(io, voter))
        };
        let reachable = voters
            .iter()
            .filter(|voter| is_reachable_voter(**voter))
            .count();
        reachable > voters.len() / 2
    }

    fn has_caught_up(&self, replica: ReplicaId) -> bool {
        let raft = &self.engine.raft;
        let matched = raft
            .prs()
            .get(replica.0)
            .map_or(0, |progress| progress.matched);
        let is_learner = self.members.learners.contains(&replica);
        is_learner && matched > 0 && matched + CAUGHT_UP_ENTRIES >= raft.raft_log.committed
    }
}

/// Checks that these servers are a valid set of voters.
fn check(servers: &[MemberAddress]) -> Result<(), String> {
    let ids: BTreeSet<ServerId> = servers.iter().map(|address| address.peer.server).collect();
    if ids.len() != servers.len() {
        return Err("a server is listed twice: remove the duplicate".to_owned());
    }
    if ids.contains(&ServerId(0)) {
        return Err("server ids must be at least 1".to_owned());
    }
    if ids.len().is_multiple_of(2) {
        return Err(format!(
            "cannot use {} servers: choose an odd number, because an even number adds no fault tolerance",
            ids.len()
        ));
    }
    if ids.len() > MAX_SERVERS {
        return Err(format!(
            "cannot use {} servers: a cluster has at most {MAX_SERVERS}",
            ids.len()
        ));
    }
    Ok(())
}
