//! The follower's side of quiescence: it [supports](crate::liveness) its leader, and does not tick
//! while the leader's server sends pings.

use synced_protocol::{
    id::{ReplicaId, ServerId},
    time::Micros,
};

use super::{Group, GroupIo, LostLeader, Support};
use crate::{codec::GroupMessage, liveness::Watcher};

impl Group {
    pub(super) fn is_quiescent_follower(&self) -> bool {
        self.support.is_some_and(|support| support.is_quiescent)
    }

    /// The pair whose promises bind this replica, if any.
    pub(super) fn watcher<'a>(&self, io: &'a GroupIo<'_>) -> Option<&'a Watcher> {
        io.liveness.watcher(self.support?.leader.server())
    }

    /// Whether the last leader's server has crashed. That outlasts the support, which a vote ends.
    pub(super) fn has_leader_crashed(&self, io: &GroupIo<'_>) -> bool {
        let leader = self.election.last_leader();
        leader
            .and_then(|leader| io.liveness.watcher(leader.server()))
            .is_some_and(Watcher::has_crashed)
    }

    pub(super) fn receive_fortify(
        &mut self,
        io: &mut GroupIo<'_>,
        leader: ReplicaId,
        term: u64,
        tick: Micros,
    ) {
        if !self.follows(leader, term)
            || self.support.is_some_and(|support| support.leader != leader)
        {
            return;
        }
        let watcher = io.liveness.watcher_mut(leader.server());
        if let Some(epoch) = watcher.support(io.now, io.config, self.id, tick) {
            self.support = Some(Support {
                leader,
                term,
                is_quiescent: true,
            });
            self.record_leader_contact(io, leader);
            self.send_frame(io, leader, GroupMessage::FortifyResponse { term, epoch });
        }
    }

    /// Ends the support if a message shows that the leader has given up its lease. This needs no
    /// new epoch, so the pair's other groups are not disturbed.
    pub(super) fn notice_abdication(
        &mut self,
        io: &mut GroupIo<'_>,
        from: ReplicaId,
        message: &GroupMessage,
    ) {
        let Some(support) = self.support else {
            return;
        };
        let is_leader = from == support.leader;
        let has_abdicated = match message {
            GroupMessage::Defortify { term } | GroupMessage::TimeoutNow { term } => {
                is_leader && *term == support.term
            }
            GroupMessage::VoteRequest(request) => {
                request.term > support.term && (is_leader || request.leader_transfer)
            }
            _ => false,
        };
        if has_abdicated {
            io.liveness
                .watcher_mut(support.leader.server())
                .release(self.id);
            self.end_support(io);
        }
    }

    /// Ends the support, and any wait for a campaign, once the term has changed.
    pub(super) fn notice_term(&mut self, io: &mut GroupIo<'_>) {
        let term = self.term();
        if let Some(support) = self.support.filter(|support| support.term != term) {
            if self.engine.raft.leader_id == raft::INVALID_ID {
                self.withdraw_support(io);
            } else {
                // The old leader's lease ended before the new leader was elected.
                io.liveness
                    .watcher_mut(support.leader.server())
                    .release(self.id);
                self.end_support(io);
            }
            self.lost_leader = None;
            self.election.restart(io);
        }
        if self.lost_leader.take_if(|lost| lost.term != term).is_some() {
            self.election.restart(io);
        }
    }

    /// Ends support that the leader may rely on. The promises so far still hold.
    pub(super) fn withdraw_support(&mut self, io: &mut GroupIo<'_>) {
        if let Some(support) = self.support {
            self.election.promise(
                io.liveness
                    .watcher_mut(support.leader.server())
                    .withdraw(self.id),
            );
            self.end_support(io);
        }
    }

    /// Ends the support for a server whose connection was lost or replaced.
    pub(super) fn forget_leader(&mut self, io: &mut GroupIo<'_>, server: ServerId) {
        if self
            .support
            .is_some_and(|support| support.leader.server() == server)
        {
            self.withdraw_support(io);
        }
    }

    fn end_support(&mut self, io: &GroupIo<'_>) {
        if let Some(support) = self.support.take()
            && support.is_quiescent
        {
            self.lose_leader(io, support.term, io.now);
        }
    }

    /// Leaves all pairs, because the group is about to be unloaded or deleted.
    pub(crate) fn stop(&mut self, io: &mut GroupIo<'_>) {
        self.defortify(io, self.term());
        if let Some(support) = self.support.take() {
            io.liveness
                .watcher_mut(support.leader.server())
                .unload(self.id, support.term);
        }
    }

    /// Prepares to campaign, because the leader's last ping was at `last_contact`.
    pub(crate) fn suspect_leader(&mut self, io: &GroupIo<'_>, last_contact: Micros) {
        if let Some(support) = &mut self.support {
            support.is_quiescent = false;
            let term = support.term;
            self.lose_leader(io, term, last_contact);
        }
        if self.has_leader_crashed(io)
            && let Some(held) = &mut self.held_pre_vote
        {
            held.until = io.now;
        }
    }

    /// Follows the supported leader again, because its pings have resumed.
    pub(crate) fn trust_leader(&mut self, io: &mut GroupIo<'_>) {
        let Some(support) = &mut self.support else {
            return;
        };
        support.is_quiescent = true;
        let Support { leader, term, .. } = *support;
        if !self.follows(leader, term) {
            self.engine.raft.become_follower(term, leader.0);
        }
        self.record_leader_contact(io, leader);
        self.process_ready(io);
    }

    fn lose_leader(&mut self, io: &GroupIo<'_>, term: u64, last_contact: Micros) {
        self.lost_leader = Some(LostLeader { term, last_contact });
        self.schedule_campaign(io);
    }

    pub(super) fn schedule_campaign(&mut self, io: &GroupIo<'_>) {
        if let Some(lost) = self.lost_leader {
            let last_ping = (!self.has_leader_crashed(io)).then_some(lost.last_contact);
            self.election
                .schedule_campaign(io, last_ping, &self.members, self.own);
        }
    }
}
