//! Leader transfer (Raft thesis, section 3.10): hands leadership to another voter without an
//! election timeout.

use synced_protocol::id::{ReplicaId, ServerId};

use super::{Group, GroupIo, LeaderTransfer};
use crate::{codec::GroupMessage, error::ChangeError};

impl Group {
    pub(crate) fn transfer(
        &mut self,
        io: &mut GroupIo<'_>,
        to: Option<ServerId>,
    ) -> Result<ServerId, ChangeError> {
        if !self.is_serving() {
            return Err(ChangeError::NotLeader {
                leader: self.remote_leader(),
            });
        }
        let transferee = match to {
            None => self.best_transferee(io).ok_or(ChangeError::NoTransferee)?,
            Some(server) => self
                .transferee(io, server)
                .ok_or(ChangeError::InvalidTransferee(server))?,
        };

        self.wake(io);
        self.propose_queued(io);
        self.lease.revoke();
        // An earlier transferee may still campaign, even if the target has changed.
        self.leader_transfer.get_or_insert(LeaderTransfer {
            timeout_now_sent: false,
        });
        self.engine.transfer_leader(transferee.0);
        self.process_ready(io);
        Ok(transferee.server())
    }

    /// The leader, if it is another server.
    pub(super) fn remote_leader(&self) -> Option<ServerId> {
        self.leader().filter(|leader| *leader != self.own.server())
    }

    fn transferees(&self, io: &GroupIo<'_>) -> impl Iterator<Item = ReplicaId> {
        let voters = self.members.voters.iter().copied();
        let others = voters.filter(|voter| *voter != self.own);
        others.filter(|voter| self.is_reachable(io, *voter))
    }

    /// Whether a replica is connected and has sent a message within the election timeout.
    pub(super) fn is_reachable(&self, io: &GroupIo<'_>, replica: ReplicaId) -> bool {
        self.silence(io, replica)
            .is_some_and(|ticks| ticks < io.config.election_ticks)
    }

    fn transferee(&self, io: &GroupIo<'_>, server: ServerId) -> Option<ReplicaId> {
        self.transferees(io).find(|voter| voter.server() == server)
    }

    /// The reachable voter with the most complete log.
    pub(super) fn best_transferee(&self, io: &GroupIo<'_>) -> Option<ReplicaId> {
        let matched =
            |voter: &ReplicaId| self.engine.raft.prs().get(voter.0).map_or(0, |p| p.matched);
        self.transferees(io)
            .max_by_key(|voter| (matched(voter), std::cmp::Reverse(*voter)))
    }

    /// Records that TimeoutNow was sent.
    pub(super) fn record_timeout_now(&mut self) {
        self.lease.revoke();
        self.leader_transfer = Some(LeaderTransfer {
            timeout_now_sent: true,
        });
    }

    /// Ends a transfer that raft-rs has aborted. If TimeoutNow was sent, the transferee may still
    /// campaign. This replica then steps down, because it can only regain a lease in a new term.
    pub(super) fn end_leader_transfer(&mut self) {
        if !self.is_leader() || self.engine.raft.lead_transferee.is_some() {
            return;
        }
        match self.leader_transfer.take() {
            Some(LeaderTransfer {
                timeout_now_sent: true,
            }) => {
                self.leader_transfer = Some(LeaderTransfer {
                    timeout_now_sent: true,
                });
                self.step_down();
            }
            Some(LeaderTransfer {
                timeout_now_sent: false,
            }) => self.lease.restore(),
            None => {}
        }
    }

    /// Sends TimeoutNow to the best transferee without replicating missing entries first, and steps
    /// down.
    pub(super) fn hand_over_and_step_down(&mut self, io: &mut GroupIo<'_>) {
        self.record_timeout_now();
        if let Some(transferee) = self.best_transferee(io) {
            let timeout_now = GroupMessage::TimeoutNow { term: self.term() };
            self.send_frame(io, transferee, timeout_now);
        }
        self.step_down();
    }
}
