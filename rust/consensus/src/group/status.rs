//! Builds the status of a group.

use std::collections::BTreeSet;

use raft::{ProgressState, StateRole};
use synced_protocol::{
    id::{LogIndex, ReplicaId, Term},
    time::Micros,
};

use super::{Group, Trust};
use crate::{
    liveness::{Liveness, Pinger},
    members,
    status::{GroupStatus, LogPosition, RaftRole, ReplicaStatus},
};

impl Group {
    /// Whether this replica leads, and a quorum has promised not to elect another leader.
    pub(crate) fn holds_lease(&self, now: Micros, liveness: &Liveness) -> bool {
        let pongs = |replica| {
            self.fortification
                .supporter(liveness, replica)
                .map(Pinger::promised_until)
        };
        let until = || self.lease.until(&self.members, self.own, pongs);
        self.is_serving() && self.is_leader() && until().is_some_and(|until| now < until)
    }

    pub(crate) fn status(&self, now: Micros, liveness: &Liveness) -> GroupStatus {
        let hard_state = self.hard_state();
        GroupStatus {
            replica: self.own,
            role: self.role(),
            term: hard_state.term,
            vote: hard_state.vote,
            leader: self.leader(),
            last: LogIndex(self.engine.raft.raft_log.last_index()),
            last_term: Term(self.engine.raft.raft_log.last_term()),
            committed: hard_state.committed,
            applied: LogIndex(self.applied),
            snapshot: self.engine.store().snapshot().index,
            log_bytes: self.engine.store().bytes_since_snapshot(),
            awaits_snapshot: self.awaits_snapshot(),
            members: self.members.clone(),
            peers: self.peers(now, liveness),
            counters: self.counters,
            failure: self.failure.clone(),
        }
    }

    fn awaits_snapshot(&self) -> bool {
        let incoming = self.incoming_snapshot.as_ref();
        incoming.is_some_and(|incoming| incoming.offer().position.index > self.applied)
    }

    pub(crate) fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    pub(crate) fn intact_until(&self) -> Option<LogIndex> {
        let is_usable = self.trust != Trust::Suspect && !self.awaits_snapshot();
        let index = LogIndex(if is_usable { self.applied } else { 0 });
        (self.failure.is_none() && !self.members.voters.is_empty()).then_some(index)
    }

    pub(crate) fn position(&self) -> LogPosition {
        let queued = self.proposals.queued() as u64;
        let last = LogIndex(self.engine.raft.raft_log.last_index() + queued);
        LogPosition {
            term: Term(self.term()),
            last_led: (self.is_leader() && self.is_serving()).then_some(last),
            applied: LogIndex(self.applied),
        }
    }

    pub(crate) fn has_stored(&self, term: Term, index: LogIndex) -> bool {
        self.failure.is_none()
            && self.term() == term.0
            && self.engine.raft.raft_log.persisted >= index.0
            && self.engine.store().term_of(index.0) == Some(term.0)
    }

    pub(crate) fn has_entries_after(&self, index: LogIndex) -> bool {
        self.engine.store().term_of(index.0).is_some()
    }

    pub(crate) fn entries_after(&self, after: LogIndex) -> impl Iterator<Item = (LogIndex, &[u8])> {
        let indexes = self.engine.raft.raft_log.last_index() + 1..;
        let entries = self
            .engine
            .store()
            .data_after(after.0)
            .chain(indexes.zip(self.proposals.iter()));
        entries.map(|(index, data)| (LogIndex(index), data))
    }

    fn role(&self) -> RaftRole {
        match self.engine.raft.state {
            _ if self.failure.is_some() => RaftRole::Failed,
            StateRole::Leader => RaftRole::Leader,
            StateRole::Candidate | StateRole::PreCandidate => RaftRole::Candidate,
            StateRole::Follower if self.engine.raft.promotable() => RaftRole::Follower,
            StateRole::Follower => RaftRole::Learner,
        }
    }

    fn peers(&self, now: Micros, liveness: &Liveness) -> Vec<ReplicaStatus> {
        if !self.is_leader() {
            return Vec::new();
        }
        let replicas: BTreeSet<ReplicaId> = members::all(&self.members).collect();
        let others = replicas.into_iter().filter(|replica| *replica != self.own);
        others
            .filter_map(|replica| self.peer(now, liveness, replica))
            .collect()
    }

    fn peer(&self, now: Micros, liveness: &Liveness, replica: ReplicaId) -> Option<ReplicaStatus> {
        let raft = &self.engine.raft;
        let progress = raft.prs().get(replica.0)?;
        Some(ReplicaStatus {
            replica,
            voter: self.members.voters.contains(&replica),
            matched: LogIndex(progress.matched),
            lag_entries: raft.raft_log.last_index().saturating_sub(progress.matched),
            in_snapshot: progress.state == ProgressState::Snapshot,
            silence: self
                .lease
                .acknowledged(replica)
                .max(
                    self.fortification
                        .supporter(liveness, replica)
                        .and_then(Pinger::answered_at),
                )
                .map(|sent_at| now.since(sent_at)),
        })
    }
}
