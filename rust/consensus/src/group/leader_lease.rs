//! The leader lease, during which no other leader is elected unless this one seems to have crashed.
//!
//! A follower that receives a heartbeat grants no votes for a while (see
//! [`stickiness_max`](crate::adaptive_timeout::stickiness_max)). Its response includes that
//! duration, because configurations may differ during a rolling restart that raises the timeout.
//! Lowering the timeout is unsafe, as
//! [`RaftConfig::election_ticks`](crate::RaftConfig::election_ticks) explains.
//!
//! A heartbeat is always received after it was sent. Once a quorum has responded, the lease
//! therefore runs from the send time on the leader's clock, minus an allowance for clock drift. The
//! lease in raft-rs counts ticks from the time of receipt, which is not accurate enough. The pongs
//! of a follower that [supports](crate::liveness) the leader count like its heartbeat responses.

use std::{cmp::Reverse, collections::BTreeMap};

use synced_protocol::{id::ReplicaId, store::Members, time::Micros};

use crate::members::{all_voters, quorum_reached};

/// Heartbeat responses, and the lease that follows from them.
#[derive(Debug, Default)]
pub(super) struct LeaderLease {
    /// For each replica, the send time of the latest heartbeat that it acknowledged.
    acknowledged: BTreeMap<ReplicaId, Micros>,
    /// For each replica, the time on this server's clock until which it grants no votes.
    no_votes_until: BTreeMap<ReplicaId, Micros>,
    /// For each replica, the ticks since its last message.
    silence: BTreeMap<ReplicaId, u32>,
    /// A read waits until a quorum has acknowledged a heartbeat from this time or later.
    awaited: Option<Micros>,
    /// Set when a leader transfer begins.
    revoked: bool,
}

impl LeaderLease {
    pub(super) fn revoke(&mut self) {
        self.revoked = true;
    }

    /// Restores the lease after a leader transfer that ended before TimeoutNow was sent.
    pub(super) fn restore(&mut self) {
        self.revoked = false;
    }

    /// Records the response to a heartbeat sent at `sent_at`.
    pub(super) fn acknowledge(&mut self, replica: ReplicaId, sent_at: Micros) {
        let latest = self.acknowledged.entry(replica).or_default();
        *latest = sent_at.max(*latest);
        self.record_contact(replica);
    }

    /// Records that a replica grants no votes before `until`, on this server's clock.
    pub(super) fn extend(&mut self, replica: ReplicaId, until: Micros) {
        let latest = self.no_votes_until.entry(replica).or_default();
        *latest = until.max(*latest);
    }

    pub(super) fn set_silence(&mut self, replica: ReplicaId, ticks: u32) {
        self.silence.insert(replica, ticks);
    }

    /// Records a message from a replica.
    pub(super) fn record_contact(&mut self, replica: ReplicaId) {
        self.silence.insert(replica, 0);
    }

    pub(super) fn tick(&mut self, members: &Members, own: ReplicaId) {
        let others = all_voters(members)
            .into_iter()
            .chain(members.learners.iter().copied());
        for replica in others.filter(|replica| *replica != own) {
            *self.silence.entry(replica).or_default() += 1;
        }
    }

    /// Returns the ticks since the last message from a replica.
    pub(super) fn silence(&self, replica: ReplicaId) -> Option<u32> {
        self.silence.get(&replica).copied()
    }

    /// Returns the ticks since the last contact with a quorum.
    pub(super) fn quorum_silence(&self, members: &Members, own: ReplicaId) -> u32 {
        let silence = |replica| {
            if replica == own {
                Some(Reverse(0))
            } else {
                self.silence(replica).map(Reverse)
            }
        };
        quorum_reached(members, silence).map_or(0, |Reverse(ticks)| ticks)
    }

    pub(super) fn acknowledged(&self, replica: ReplicaId) -> Option<Micros> {
        self.acknowledged.get(&replica).copied()
    }

    /// Returns the send time of the latest heartbeat that a quorum has acknowledged.
    pub(super) fn answered(&self, members: &Members, own: ReplicaId) -> Option<Micros> {
        let answered = |replica| {
            let is_own = replica == own;
            is_own
                .then_some(Micros(u64::MAX))
                .or_else(|| self.acknowledged(replica))
        };
        quorum_reached(members, answered)
    }

    pub(super) fn await_quorum(&mut self, since: Micros) {
        self.awaited = self.awaited.max(Some(since));
    }

    pub(super) fn awaits_quorum(&self, members: &Members, own: ReplicaId) -> bool {
        self.awaited.is_some() && self.answered(members, own) < self.awaited
    }

    /// Returns the time at which the lease expires. `pongs` returns the end of a replica's promise
    /// to its pair of servers.
    pub(super) fn until(
        &self,
        members: &Members,
        own: ReplicaId,
        pongs: impl Fn(ReplicaId) -> Option<Micros>,
    ) -> Option<Micros> {
        if self.revoked {
            return None;
        }
        let no_votes_until = |replica| {
            if replica == own {
                Some(Micros(u64::MAX))
            } else {
                self.no_votes_until
                    .get(&replica)
                    .copied()
                    .max(pongs(replica))
            }
        };
        quorum_reached(members, no_votes_until)
    }
}
