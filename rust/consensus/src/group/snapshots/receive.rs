//! Receives a snapshot from the leader, in chunks.

use std::sync::Arc;

use bytes::Bytes;
use raft::{
    Ready,
    eraftpb::{Message as EngineMessage, MessageType},
};
use synced_protocol::{
    id::{LogIndex, ReplicaId, ServerId},
    store::LogSnapshot,
};

use super::{
    compaction::is_small_enough,
    incoming::{ChunkResult, IncomingSnapshot, assemble_snapshot},
};
use crate::{
    codec::{
        GroupMessage, Message, SnapshotChunk, SnapshotOffer, SnapshotPosition, SnapshotResponse,
    },
    engine::snapshot_metadata,
    event::RaftEvent,
    group::{Group, GroupIo},
    output::PeerLane,
};

impl Group {
    pub(in crate::group) fn receive_snapshot_offer(
        &mut self,
        io: &mut GroupIo<'_>,
        from: ReplicaId,
        offer: SnapshotOffer,
    ) {
        if offer.term < self.term() {
            return;
        }
        let index = offer.position.index;
        let known = self.engine.store().term_of(index);
        let committed = index <= self.engine.raft.raft_log.committed;
        if committed && known.is_some_and(|term| term != offer.position.term) {
            self.counters.messages_refused += 1;
            return;
        }
        self.record_leader_contact(io, from);
        if committed || known == Some(offer.position.term) {
            self.send_snapshot_response(io, from, offer.position, offer.chunks);
            self.step(snapshot_message(
                from,
                offer.term,
                &assemble_snapshot(&offer, Vec::new()),
            ));
            return;
        }
        // Another leader's snapshot at the same index has the same state, but its bytes may differ.
        match &mut self.incoming_snapshot {
            Some(incoming) if incoming.matches(from, offer.position) => incoming.resume(offer),
            _ => {
                let is_held = self.reports_offers && offer.chunks > 0;
                if is_held {
                    let (from, index, bytes) = (from.server(), LogIndex(index), offer.bytes);
                    self.emit(io, RaftEvent::SnapshotOffered { from, index, bytes });
                }
                self.incoming_snapshot = Some(IncomingSnapshot::new(from, offer, is_held));
            }
        }
        self.advance_incoming_snapshot(io);
    }

    pub(crate) const fn report_offers(&mut self) {
        self.reports_offers = true;
    }

    /// Installs a held offer with these parts, or else downloads it. raft-rs checks the offer's
    /// term and index only now, as it does after a download.
    pub(crate) fn answer_offer(
        &mut self,
        io: &mut GroupIo<'_>,
        offer: (ServerId, LogIndex),
        parts: Option<Vec<Bytes>>,
    ) {
        let is_meant = |incoming: &&mut IncomingSnapshot| {
            incoming.is_held()
                && (
                    incoming.sender().server(),
                    LogIndex(incoming.offer().position.index),
                ) == offer
        };
        let Some(incoming) = self.incoming_snapshot.as_mut().filter(is_meant) else {
            return;
        };
        incoming.release();
        match parts.filter(|parts| is_small_enough(parts)) {
            None => self.advance_incoming_snapshot(io),
            parts => self.install_snapshot(io, parts),
        }
    }

    pub(in crate::group) fn receive_snapshot_chunk(
        &mut self,
        io: &mut GroupIo<'_>,
        from: ReplicaId,
        chunk: SnapshotChunk,
    ) {
        let term = self.engine.raft.term;
        let matches_chunk = |r: &&mut IncomingSnapshot| r.matches(from, chunk.position);
        let Some(incoming) = self.incoming_snapshot.as_mut().filter(matches_chunk) else {
            return;
        };
        let still_leads = incoming.offer().term >= term;
        let result = incoming.append(&chunk);
        if still_leads {
            self.record_leader_contact(io, from);
        }
        match result {
            ChunkResult::Appended => self.advance_incoming_snapshot(io),
            ChunkResult::Ignored => {}
            ChunkResult::TooLarge => {
                self.incoming_snapshot = None;
                self.counters.messages_refused += 1;
            }
        }
    }

    /// Acknowledges the received chunks, and installs the snapshot once it is complete.
    fn advance_incoming_snapshot(&mut self, io: &mut GroupIo<'_>) {
        let Some(incoming) = self
            .incoming_snapshot
            .as_ref()
            .filter(|incoming| !incoming.is_held())
        else {
            return;
        };
        let (from, position, received) = (
            incoming.sender(),
            incoming.offer().position,
            incoming.received(),
        );
        self.send_snapshot_response(io, from, position, received);
        if received == incoming.offer().chunks {
            self.counters.snapshots_received += 1;
            self.install_snapshot(io, None);
        }
    }

    fn install_snapshot(&mut self, io: &mut GroupIo<'_>, parts: Option<Vec<Bytes>>) {
        if let Some(incoming) = self.incoming_snapshot.take() {
            let (from, term) = (incoming.sender(), incoming.offer().term);
            let snapshot = Arc::new(incoming.finish(parts));
            let message = snapshot_message(from, term, &snapshot);
            self.restoring_snapshot = Some(snapshot);
            self.step(message);
            self.process_ready(io);
            self.restoring_snapshot = None;
        }
    }

    fn send_snapshot_response(
        &self,
        io: &mut GroupIo<'_>,
        to: ReplicaId,
        position: SnapshotPosition,
        received: u32,
    ) {
        let response = GroupMessage::SnapshotResponse(SnapshotResponse { position, received });
        io.peers
            .send(to, PeerLane::Frame, &Message::Group(self.id, response));
    }

    /// Installs the snapshot that raft-rs has accepted, if any, and returns its index.
    pub(in crate::group) fn restore_snapshot(
        &mut self,
        io: &mut GroupIo<'_>,
        ready: &Ready,
    ) -> Option<u64> {
        if ready.snapshot().is_empty() {
            return None;
        }
        let snapshot = self.restoring_snapshot.take()?;
        let index = snapshot.index.0;
        self.engine.mut_store().restore(Arc::clone(&snapshot));
        self.members = snapshot.members.clone();
        self.peers_changed = true;
        self.history = vec![(index, self.members.clone())];
        self.applied = index;
        self.snapshot_requested_at = None;
        self.on_snapshot_replaced();
        self.report_restored(io, &snapshot);
        self.emit(io, RaftEvent::MembersChanged(self.members.clone()));
        Some(index)
    }
}

fn snapshot_message(from: ReplicaId, term: u64, snapshot: &LogSnapshot) -> EngineMessage {
    let mut out = EngineMessage {
        from: from.0,
        term,
        ..EngineMessage::default()
    };
    out.set_msg_type(MessageType::MsgSnapshot);
    out.set_snapshot(snapshot_metadata(snapshot));
    out
}
