//! Batches proposals: proposed at once if nothing is in flight, otherwise together once that is committed.

use std::collections::VecDeque;

use bytes::Bytes;
use raft::eraftpb::{Entry, Message, MessageType};
use synced_protocol::{id::LogIndex, limits::MAX_FRAME_BYTES};

use super::{Group, GroupIo};
use crate::{config::RaftConfig, error::ProposeError};

/// A batch of this many bytes is proposed even if others are in flight.
const BATCH_BYTES: usize = 64 * 1024;

/// Proposals that are not committed yet.
#[derive(Debug, Default)]
pub(super) struct ProposalQueue {
    /// Not proposed to raft-rs yet.
    queued: VecDeque<Bytes>,
    queued_bytes: usize,
    /// Proposed and not committed.
    in_flight_bytes: usize,
    /// Index of the last proposal.
    last: u64,
}

impl ProposalQueue {
    fn push(&mut self, data: Bytes) {
        self.queued_bytes += data.len();
        self.queued.push_back(data);
    }

    fn take(&mut self) -> Vec<Entry> {
        self.in_flight_bytes += std::mem::take(&mut self.queued_bytes);
        let entry = |data| Entry {
            data,
            ..Entry::default()
        };
        self.queued.drain(..).map(entry).collect()
    }

    /// How many are not proposed to raft-rs yet.
    pub(super) fn queued(&self) -> usize {
        self.queued.len()
    }

    const fn bytes(&self) -> usize {
        self.queued_bytes + self.in_flight_bytes
    }

    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    pub(super) const fn committed(&mut self, bytes: usize) {
        self.in_flight_bytes = self.in_flight_bytes.saturating_sub(bytes);
    }
}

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

    /// Proposes the queued batch if nothing is in flight or the batch is large.
    pub(crate) fn propose_due(&mut self, io: &mut GroupIo<'_>) {
        if self.has_batch_due(io) || self.proposals.queued_bytes >= BATCH_BYTES {
            self.propose_queued(io);
        }
    }

    /// Whether there is a batch, and nothing in flight that it has to wait for.
    pub(super) fn has_batch_due(&self, io: &GroupIo<'_>) -> bool {
        let is_idle = self.engine.raft.raft_log.committed >= self.proposals.last;
        !io.holds_proposals && self.proposals.queued() > 0 && is_idle && self.is_serving()
    }

    /// Proposes the queued batch.
    pub(crate) fn propose_queued(&mut self, io: &mut GroupIo<'_>) {
        if self.proposals.queued.is_empty() || !self.is_serving() {
            return;
        }
        self.wake(io.now);
        let mut message = Message {
            from: self.own.0,
            ..Message::default()
        };
        message.set_msg_type(MessageType::MsgPropose);
        message.set_entries(self.proposals.take().into());
        // raft-rs drops proposals during a leader transfer, but none are queued then.
        let _ = self.engine.raft.step(message);
        self.proposals.last = self.engine.raft.raft_log.last_index();
        self.process_ready(io);
    }
}
