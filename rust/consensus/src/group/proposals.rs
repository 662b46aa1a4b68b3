//! Batches proposals. A proposal is appended immediately if nothing is in flight. Otherwise
//! proposals are queued until the entries in flight are committed, or for a few milliseconds.

use bytes::Bytes;
use raft::eraftpb::{Message, MessageType};
use synced_protocol::{id::LogIndex, limits::MAX_FRAME_BYTES};

use super::{Group, GroupIo};
use crate::{config::RaftConfig, error::ProposeError, pace::Pace};

impl Group {
    pub(crate) fn propose(
        &mut self,
        config: &RaftConfig,
        data: Bytes,
    ) -> Result<LogIndex, ProposeError> {
        if !self.is_serving() || self.leader_transfer.is_some() {
            return Err(ProposeError::NotLeader {
                leader: self.remote_leader(),
            });
        }
        if data.is_empty() || data.len() > MAX_FRAME_BYTES {
            return Err(ProposeError::Size);
        }
        if self.proposals.bytes() + data.len() > config.entries_in_flight_bytes_max {
            return Err(ProposeError::InFlight);
        }
        self.proposals.push(data);
        let queued = self.proposals.queued() as u64;
        Ok(LogIndex(self.engine.raft.raft_log.last_index() + queued))
    }

    pub(crate) fn expedite(&mut self) {
        self.proposals.expedite();
    }

    /// Whether the queued batch is to be proposed, because nothing is in flight or it is urgent.
    pub(crate) fn has_proposals_due(&self) -> bool {
        self.has_batch_due() || self.proposals.is_batch_urgent()
    }

    /// Whether a batch is queued and no earlier entries are in flight. At the active pace, other
    /// groups are in use too, so the rate of batches is limited.
    pub(super) fn has_batch_due(&self) -> bool {
        let is_idle = self.proposals.is_idle(self.engine.raft.raft_log.committed);
        let is_limited = self.election.pace() == Pace::Active && self.proposals.has_used_burst();
        self.proposals.queued() > 0 && is_idle && !is_limited && self.is_serving()
    }

    /// Proposes the queued batch.
    pub(crate) fn propose_queued(&mut self, io: &mut GroupIo<'_>) {
        if self.proposals.queued() == 0 || !self.is_serving() {
            return;
        }

        let mut message = Message {
            from: self.own.0,
            ..Message::default()
        };
        message.set_msg_type(MessageType::MsgPropose);
        message.set_entries(self.proposals.take().into());
        // raft-rs drops proposals during a leader transfer, but none are queued then.
        let _ = self.engine.raft.step(message);
        self.proposals
            .record_batch(io.now, self.engine.raft.raft_log.last_index());
        self.start_watchdog(io);
        self.process_ready(io);
    }
}
