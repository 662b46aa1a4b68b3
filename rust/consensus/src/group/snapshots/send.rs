//! Sends a snapshot to a follower, in chunks.

use std::sync::Arc;

use raft::{ProgressState, SnapshotStatus, eraftpb::Message as EngineMessage};
use synced_protocol::{
    id::{ReplicaId, ServerId},
    store::LogSnapshot,
};

use super::outgoing::OutgoingSnapshot;
use crate::{
    codec::{GroupMessage, Message, SnapshotResponse},
    group::{Group, GroupIo, Trust},
    members,
    output::PeerLane,
};

impl Group {
    pub(in crate::group) fn send_snapshot(
        &mut self,
        io: &mut GroupIo<'_>,
        to: ReplicaId,
        message: &EngineMessage,
    ) {
        self.wake(io);
        let snapshot = Arc::clone(self.engine.store().snapshot());
        // A replica that was removed has deleted its log and its votes. From an earlier snapshot,
        // it would pass through a time when it was a voter, and could elect a second leader.
        let was_removed = !self
            .history
            .iter()
            .all(|(_, then)| members::contains(then, to));
        if was_removed {
            self.want_snapshot(io);
        }
        if was_removed
            || snapshot.index.0 != message.get_snapshot().get_metadata().index
            || !io.peers.is_connected(to.server())
            || self.trust != Trust::Trusted
        {
            self.engine.report_snapshot(to.0, SnapshotStatus::Failure);
            return;
        }
        self.outgoing_snapshots
            .insert(to, OutgoingSnapshot::new(snapshot));
        self.offer_snapshot(io, to);
    }

    pub(crate) fn offered_snapshot(&self, to: ServerId) -> Option<&Arc<LogSnapshot>> {
        let mut all = self.outgoing_snapshots.iter();
        all.rfind(|(replica, _)| replica.server() == to)
            .map(|(_, outgoing)| outgoing.snapshot())
    }

    fn offer_snapshot(&self, io: &mut GroupIo<'_>, to: ReplicaId) {
        let Some(outgoing) = self.outgoing_snapshots.get(&to) else {
            return;
        };
        let offer = GroupMessage::SnapshotOffer(outgoing.offer(self.term()));
        io.peers
            .send(to, PeerLane::Bulk, &Message::Group(self.id, offer));
    }

    pub(in crate::group) fn receive_snapshot_response(
        &mut self,
        io: &mut GroupIo<'_>,
        from: ReplicaId,
        response: SnapshotResponse,
    ) {
        let id = self.id;
        let Some(outgoing) = self.outgoing_snapshots.get_mut(&from) else {
            return;
        };
        outgoing.acknowledge(response, |chunk| {
            let message = Message::Group(id, GroupMessage::SnapshotChunk(chunk));
            io.peers.send(from, PeerLane::Bulk, &message);
        });
    }

    /// Re-offers snapshots whose transfer has timed out. A snapshot only counts as sent once it is
    /// in the follower's log, because the follower may lose chunks that it has acknowledged.
    pub(in crate::group) fn retry_snapshots(&mut self, io: &mut GroupIo<'_>) {
        let progress = self.engine.raft.prs();
        let in_snapshot = |to: ReplicaId| {
            progress
                .get(to.0)
                .is_some_and(|p| p.state == ProgressState::Snapshot)
        };
        let before = self.outgoing_snapshots.len();
        self.outgoing_snapshots.retain(|to, _| in_snapshot(*to));
        self.counters.snapshots_sent += (before - self.outgoing_snapshots.len()) as u64;
        let mut silent = Vec::new();
        for (to, outgoing) in &mut self.outgoing_snapshots {
            if outgoing.tick() {
                silent.push(*to);
            }
        }
        for to in silent {
            self.offer_snapshot(io, to);
        }
    }

    /// Stops sending a snapshot to an unreachable follower.
    pub(in crate::group) fn cancel_snapshot(&mut self, to: ReplicaId) {
        self.outgoing_snapshots.remove(&to);
        // raft-rs ignores this if no snapshot is in transfer.
        self.engine.report_snapshot(to.0, SnapshotStatus::Failure);
    }
}
