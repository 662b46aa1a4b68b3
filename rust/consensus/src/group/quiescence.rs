//! Quiescence: an unused group stops ticking and sends no heartbeats, like a quiesced range in
//! CockroachDB.
//!
//! The leader quiesces its followers once all of them have the whole log. A replica wakes on any
//! message or on an explicit request. If the leader has failed in the meantime, the woken replica
//! campaigns.

use synced_protocol::{
    id::{LogIndex, ReplicaId},
    time::Micros,
};

use super::{Group, GroupIo};
use crate::{
    codec::{GroupMessage, Message},
    members,
    output::PeerLane,
};

impl Group {
    /// Stops the ticks of all replicas if this replica is the leader and no work is pending.
    /// Unreachable followers are ignored. They catch up when the group is woken on their server.
    pub(crate) fn quiesce(&mut self, io: &mut GroupIo<'_>) {
        let others: Vec<_> = members::all(&self.members)
            .filter(|replica| *replica != self.own)
            .collect();
        let last = self.engine.raft.raft_log.last_index();
        let is_complete = |replica: &ReplicaId| self.knows_stored(*replica, LogIndex(last));
        let reachable = |replica: &&ReplicaId| self.is_reachable(io, **replica);
        if self.quiescent_since.is_some()
            || !self.has_nothing_to_do()
            || !others.iter().filter(reachable).all(is_complete)
        {
            return;
        }
        let quiesce = GroupMessage::Quiesce {
            term: self.term(),
            index: last,
            sent_at: io.now,
        };
        for replica in others {
            let message = Message::Group(self.id, quiesce.clone());
            io.peers.send(replica, PeerLane::Frame, &message);
        }
        self.quiescent_since = Some(io.now);
    }

    /// Whether this replica serves as leader, and everything is committed and applied.
    fn has_nothing_to_do(&self) -> bool {
        let log = &self.engine.raft.raft_log;
        self.is_serving()
            && self.members.are_settled()
            && self.target_members.is_none()
            && self.leader_transfer.is_none()
            && self.proposals.queued() == 0
            && log.last_index() == log.committed.min(self.applied)
    }

    /// Handles the leader's notice that it became quiescent at `sent_at` on its own clock.
    pub(super) fn follow_into_quiescence(
        &mut self,
        leader: ReplicaId,
        (term, index): (u64, u64),
        sent_at: Micros,
    ) {
        let log = &self.engine.raft.raft_log;
        if self.follows(leader, term) && (log.last_index(), log.committed) == (index, index) {
            self.quiescent_since = Some(sent_at);
        }
    }

    pub(crate) const fn is_quiescent(&self) -> bool {
        self.quiescent_since.is_some()
    }

    /// Resumes ticking if the group was quiescent.
    pub(crate) fn wake(&mut self, now: Micros) {
        if self.quiescent_since.take().is_some() {
            self.engine.raft.election_elapsed = 0;
            self.election.restart(now);
        }
    }

    /// Wakes a follower on a heartbeat, unless the leader sent the heartbeat before it quiesced.
    pub(super) fn wake_by_heartbeat(
        &mut self,
        now: Micros,
        (leader, term): (ReplicaId, u64),
        sent_at: Micros,
    ) {
        let is_old = self.quiescent_since.is_some_and(|since| sent_at <= since);
        if !is_old || !self.follows(leader, term) {
            self.wake(now);
        }
    }
}
