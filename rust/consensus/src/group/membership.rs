//! Membership changes: learners first, then voters by joint consensus (Raft, section 6).
//!
//! A new server joins as a learner and becomes a voter once it has caught up. A new incarnation of
//! a server automatically replaces the previous incarnation in the same way. All voters change at
//! once, and a new leader completes any joint consensus in progress. Learners that were not
//! requested are removed, except in the directory.

use std::collections::BTreeSet;

use synced_protocol::{
    id::{ReplicaId, ServerId},
    limits::{MAX_SERVERS, MAX_VOTERS},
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
    /// The replicas that are to end up as learners, or `None` for a server that is neither
    /// connected nor a member.
    learners: Vec<Option<ReplicaId>>,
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
        check(&target, self.keeps_learners).map_err(ChangeError::Members)?;

        self.wake(io);
        self.target_members = Some(target);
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

    /// Whether all members are the latest incarnations and no change is in progress. This is the
    /// case on almost every tick.
    pub(super) fn is_settled(&self, io: &GroupIo<'_>) -> bool {
        !self.is_changing_members()
            && !members::all(&self.members).any(|member| is_superseded(io, member))
    }

    /// Whether a requested change is incomplete, or the members are between two steps of a change.
    pub(crate) fn is_changing_members(&self) -> bool {
        let stays = |learner: &ReplicaId| {
            let is_twin =
                |other: ReplicaId| other != *learner && other.server() == learner.server();
            self.keeps_learners && !members::all(&self.members).any(is_twin)
        };
        self.target_members.is_some()
            || !self.members.outgoing.is_empty()
            || !self.members.learners.iter().all(stays)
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
        let mut plan = self.plan(io);
        let single = |step, replicas: &[ReplicaId]| Some(vec![(step, *replicas.first()?)]);
        // A full cluster must lose a server before it gains another.
        let servers = members::servers(&self.members);
        let fits = |replica: &ReplicaId| {
            servers.len() < MAX_SERVERS || servers.contains(&replica.server())
        };
        plan.learners_to_add.retain(fits);
        if let Some(steps) = single(MembershipStep::AddLearner, &plan.learners_to_add)
            .or_else(|| single(MembershipStep::Remove, &plan.learners_to_remove))
        {
            return Some(self.change(steps));
        }
        let voters = plan.voters?;
        let now: BTreeSet<ReplicaId> = self.members.voters.iter().copied().collect();
        if voters == now {
            return plan
                .learners
                .iter()
                .all(Option::is_some)
                .then(|| self.finish())?;
        }
        // Do not shrink the group while a voter that lost its store is being replaced. That voter
        // counts as failed, and a smaller group tolerates fewer failures.
        let is_being_replaced = |voter: &ReplicaId| is_superseded(io, *voter);
        let is_too_early = voters.len() < now.len() && voters.iter().any(is_being_replaced);
        if is_too_early || !self.has_reachable_quorum(io, &voters) {
            return None;
        }
        let added = voters
            .difference(&now)
            .map(|replica| (MembershipStep::AddVoter, *replica));
        let removed = now.difference(&voters).map(|replica| {
            if plan.learners.contains(&Some(*replica)) {
                (MembershipStep::AddLearner, *replica)
            } else {
                (MembershipStep::Remove, *replica)
            }
        });
        Some(MembershipChange {
            joint: true,
            ..self.change(added.chain(removed).collect())
        })
    }

    /// Returns a change that needs no joint consensus.
    fn change(&self, steps: Vec<(MembershipStep, ReplicaId)>) -> MembershipChange {
        let servers: BTreeSet<ServerId> =
            steps.iter().map(|(_, replica)| replica.server()).collect();
        let addresses = self.target_addresses().iter().cloned();
        let addresses = addresses.filter(|address| servers.contains(&address.peer.server));
        MembershipChange {
            joint: false,
            steps,
            addresses: addresses.collect(),
        }
    }

    /// Finishes a change once all target servers have their roles. If a server's address has
    /// changed, returns the update for that address. Returns `None` when the change is complete.
    fn finish(&mut self) -> Option<MembershipChange> {
        let addresses = self.target_members.as_ref()?.addresses.iter();
        let mut changed = addresses.filter(|address| !self.members.addresses.contains(address));
        let Some(member) = changed.find_map(|address| self.members.latest_of(address.peer.server))
        else {
            self.target_members = None;
            self.peers_changed = true;
            return None;
        };
        let step = if self.members.voters.contains(&member) {
            MembershipStep::AddVoter
        } else {
            MembershipStep::AddLearner
        };
        Some(self.change(vec![(step, member)]))
    }

    fn voter(&self, server: ServerId) -> Option<ReplicaId> {
        let mut voters = self.members.voters.iter().copied();
        voters.find(|voter| voter.server() == server)
    }

    fn plan(&self, io: &GroupIo<'_>) -> MembershipPlan {
        let (voters, learners) = self.target_servers();
        let latest = |server: ServerId| {
            io.peers
                .replica(server)
                .or_else(|| self.members.latest_of(server))
        };
        let voters: Vec<_> = voters
            .into_iter()
            .map(|voter| (voter, latest(voter)))
            .collect();
        let learners: Vec<_> = learners.into_iter().map(latest).collect();
        let target = voters.iter().map(|(_, replica)| replica).chain(&learners);
        let target: BTreeSet<ReplicaId> = target.flatten().copied().collect();
        let known: BTreeSet<ReplicaId> = members::all(&self.members).collect();
        let current_learners = self.members.learners.iter().copied();
        MembershipPlan {
            learners_to_add: target.difference(&known).copied().collect(),
            learners_to_remove: current_learners
                .filter(|learner| !target.contains(learner))
                .collect(),
            learners,
            voters: self.next_voters(&voters),
        }
    }

    /// Returns the servers that should be voters, and those that should be learners.
    fn target_servers(&self) -> (Vec<ServerId>, Vec<ServerId>) {
        if let Some(target) = &self.target_members {
            return (target.voters.clone(), target.learners.clone());
        }
        let voters: Vec<_> = self
            .members
            .voters
            .iter()
            .map(|voter| voter.server())
            .collect();
        let learners = self.members.learners.iter().map(|learner| learner.server());
        let learners = learners
            .filter(|learner| self.keeps_learners && !voters.contains(learner))
            .collect();
        (voters, learners)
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

/// Whether a member's server now runs another replica.
fn is_superseded(io: &GroupIo<'_>, member: ReplicaId) -> bool {
    io.peers
        .replica(member.server())
        .is_some_and(|running| running != member)
}

/// Checks that the requested members are valid.
fn check(target: &TargetMembers, keeps_learners: bool) -> Result<(), String> {
    let ids: BTreeSet<&ServerId> = target.voters.iter().chain(&target.learners).collect();
    let voters = target.voters.len();
    if ids.len() != voters + target.learners.len() {
        return Err("a server is listed twice: remove the duplicate".to_owned());
    }
    if ids.contains(&ServerId(0)) {
        return Err("server ids must be at least 1".to_owned());
    }
    if !(1..=MAX_VOTERS).contains(&voters) {
        return Err(format!(
            "cannot use {voters} voters: a group has at least 1 and at most {MAX_VOTERS}"
        ));
    }
    if ids.len() > MAX_SERVERS {
        return Err(format!(
            "cannot use {} servers: a cluster has at most {MAX_SERVERS}",
            ids.len()
        ));
    }
    if !keeps_learners && !target.learners.is_empty() {
        return Err("only the directory has learners: list the servers as voters".to_owned());
    }
    Ok(())
}
