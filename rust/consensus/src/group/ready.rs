//! Handles raft-rs's `Ready`: stores entries, sends messages and applies committed entries.

use std::sync::Arc;

use raft::{
    Ready,
    eraftpb::{EntryType, Message as EngineMessage, MessageType},
};
use synced_protocol::{
    id::{LogIndex, ReplicaId, Term},
    store::{HardState, WriteId},
};

use super::{Group, GroupIo, Leadership, UnstoredReady};
use crate::{
    codec::Heartbeat,
    engine::{entry_from, message_from},
    event::RaftEvent,
};

impl Group {
    /// Handles everything that raft-rs has ready.
    pub(super) fn process_ready(&mut self, io: &mut GroupIo<'_>) {
        while self.failure.is_none() && self.engine.has_ready() {
            let ready = self.engine.ready();
            self.handle_ready(io, ready);
        }
        self.announce_commit(io);
        self.request_snapshot(io);
        self.update_role(io);
    }

    /// Sends the commit index to the followers, because they also publish commits to their players.
    /// A follower that has not acknowledged the entries yet is notified when it does.
    fn announce_commit(&mut self, io: &mut GroupIo<'_>) {
        let committed = self.engine.raft.raft_log.committed;
        if !self.is_leader() || committed <= self.announced {
            return;
        }
        self.announced = committed;
        // The next batch also carries the commit index.
        if self.has_batch_due() {
            return;
        }
        for (&replica, progress) in self.engine.raft.prs().iter() {
            if replica != self.own.0 && progress.matched >= committed {
                self.announce_to(io, ReplicaId(replica));
            }
        }
    }

    fn handle_ready(&mut self, io: &mut GroupIo<'_>, mut ready: Ready) {
        let is_vote =
            ready.must_sync() && ready.entries().is_empty() && ready.snapshot().is_empty();
        let snapshot = self.restore_snapshot(io, &ready);
        let write = self.write_ready(io, &mut ready, snapshot);
        let (number, messages) = (ready.number(), ready.take_messages());
        let after_write = ready.take_persisted_messages();
        let committed = ready.take_committed_entries();
        self.engine.advance_append_async(ready);
        for message in messages {
            self.send(io, message);
        }
        let messages = self.send_heartbeat_responses(io, after_write);
        let unstored = UnstoredReady {
            number,
            write,
            messages,
            snapshot,
            is_vote,
        };
        self.update_role(io);
        self.apply(io, committed);
        self.hold_until_stored(io, unstored);
    }

    fn write_ready(
        &mut self,
        io: &mut GroupIo<'_>,
        ready: &mut Ready,
        snapshot: Option<u64>,
    ) -> Option<WriteId> {
        let entries = ready.take_entries();
        *io.written_bytes += self.engine.mut_store().append(&entries) as u64;
        self.trim_log(io);
        // Persist the commit index of a membership change. Otherwise a restarted replica would use
        // the previous members, which may no longer exist.
        let mut committed = ready.committed_entries().iter();
        let changes_members =
            committed.any(|entry| entry.get_entry_type() != EntryType::EntryNormal);
        if snapshot.is_none() && entries.is_empty() && !changes_members && !ready.must_sync() {
            return None;
        }
        let snapshot = snapshot.map(|_| Arc::clone(self.engine.store().snapshot()));
        let hard_state = self.hard_state();
        // The store keeps its entries until the next snapshot, so it must share the log's copies.
        let entries = self.engine.store().newest(entries.len());
        let write = self.write(io, |write| {
            write.snapshot = snapshot;
            write.entries = entries.map(entry_from).collect();
            write.hard_state = Some(hard_state);
        });
        io.awaited_writes.push_back((write, self.id));
        Some(write)
    }

    /// Stores the commit index, which otherwise is only stored along with entries.
    pub(crate) fn persist_commit(&self, io: &mut GroupIo<'_>) {
        if self.failure.is_none() {
            self.write(io, |write| write.hard_state = Some(self.hard_state()));
        }
    }

    pub(crate) fn hard_state(&self) -> HardState {
        let raft = &self.engine.raft;
        HardState {
            term: Term(raft.term),
            vote: (raft.vote != raft::INVALID_ID).then_some(ReplicaId(raft.vote)),
            committed: LogIndex(raft.raft_log.committed),
        }
    }

    /// Sends heartbeat responses without waiting for the write, because they promise nothing that
    /// must survive a restart.
    fn send_heartbeat_responses(
        &mut self,
        io: &mut GroupIo<'_>,
        mut messages: Vec<EngineMessage>,
    ) -> Vec<EngineMessage> {
        let is_response = |message: &mut EngineMessage| {
            message.get_msg_type() == MessageType::MsgHeartbeatResponse
        };
        for response in messages.extract_if(.., is_response) {
            self.send(io, response);
        }
        messages
    }

    /// Whether a vote is not stored yet.
    pub(super) fn has_unstored_vote(&self) -> bool {
        self.unstored.iter().any(|unstored| unstored.is_vote)
    }

    /// Whether a snapshot from the leader is not stored yet. If raft-rs campaigned now, it would
    /// look up entries that the snapshot replaced, and panic.
    pub(super) fn has_unstored_snapshot(&self) -> bool {
        self.unstored.iter().any(|write| write.snapshot.is_some())
    }

    fn hold_until_stored(&mut self, io: &mut GroupIo<'_>, unstored: UnstoredReady) {
        if unstored.write.is_none() && self.unstored.is_empty() {
            self.release(io, unstored);
        } else {
            self.unstored.push_back(unstored);
        }
    }

    /// Handles the completion of all writes up to and including `write`.
    pub(crate) fn stored(&mut self, io: &mut GroupIo<'_>, write: WriteId) {
        while let Some(unstored) = self
            .unstored
            .pop_front_if(|u| u.write.is_none_or(|w| w <= write))
        {
            self.release(io, unstored);
        }
        self.process_ready(io);
    }

    fn release(&mut self, io: &mut GroupIo<'_>, unstored: UnstoredReady) {
        self.engine.on_persist_ready(unstored.number);
        if let Some(index) = unstored.snapshot {
            self.engine.advance_apply_to(index);
        }
        for message in unstored.messages {
            self.send(io, message);
        }
    }

    fn send(&mut self, io: &mut GroupIo<'_>, message: EngineMessage) {
        let to = ReplicaId(message.to);
        let heartbeat = Heartbeat {
            group: self.id,
            term: message.term,
            committed: message.commit,
        };
        match message.get_msg_type() {
            MessageType::MsgHeartbeat => {
                io.peers
                    .send_heartbeat(to, io.now, self.election.tick(), heartbeat);
            }
            MessageType::MsgHeartbeatResponse => {
                let sent_at = self.election.heartbeat_sent_at();
                let stickiness = self.election.stick_to_leader(io);
                io.peers
                    .send_heartbeat_response(to, sent_at, stickiness, heartbeat);
            }
            MessageType::MsgSnapshot => self.send_snapshot(io, to, &message),
            kind => {
                if kind == MessageType::MsgTimeoutNow {
                    self.record_timeout_now();
                }
                if let Some(message) = message_from(&message) {
                    self.send_frame(io, to, message);
                }
            }
        }
    }

    /// Reports a change of the term, the leader or this replica's role.
    fn update_role(&mut self, io: &mut GroupIo<'_>) {
        let (term, is_leader) = (self.term(), self.is_leader());
        self.notice_term(io);
        let led = self.leadership.map(|leadership| leadership.term);
        if let Some(led) = led
            && (!is_leader || led != term)
        {
            self.defortify(io, led);
            self.end_leadership();
        }
        if is_leader && led != Some(term) {
            self.leadership = Some(Leadership {
                term,
                serving: false,
            });
            self.counters.elections_won += 1;
            self.election.start_leading(io, self.own);
        }
        if !self.is_serving() && self.failure.is_none() {
            let leader = if is_leader {
                None
            } else {
                self.remote_leader()
            };
            self.report_following(io, term, leader);
        }
    }

    fn end_leadership(&mut self) {
        self.leadership = None;
        if self.leader_transfer.take().is_none() {
            self.counters.leaderships_lost += 1;
        }
        self.lease = super::LeaderLease::default();
        self.stall_detector = super::StallDetector::default();
        self.proposals.clear();
        self.outgoing_snapshots.clear();
        self.peers_changed |= self.target_members.take().is_some();
    }

    pub(super) fn report_following(
        &mut self,
        io: &mut GroupIo<'_>,
        term: u64,
        leader: Option<synced_protocol::id::ServerId>,
    ) {
        if self.reported_leader != Some((term, leader)) {
            self.reported_leader = Some((term, leader));
            self.emit(
                io,
                RaftEvent::Following {
                    term: Term(term),
                    leader,
                },
            );
        }
    }
}
