//! Sends a world to the players whose cursor does not reach: a snapshot, or a patch to their own.
//!
//! All waiting clients share one snapshot, unless their views differ. It is divided into parts
//! one at a time, so that other events are not delayed. A client's backlog encodes a part when the
//! client is ready for it, so a slow reader holds up nobody, and costs a pointer per node.

use std::{collections::VecDeque, iter, sync::Arc, vec};

use synced_protocol::{
    control,
    link::{CloseCode, ConnectionId},
    message::{ServerMessage, SnapshotPart},
    sketch::{Correction, Occasion, SketchCells},
    time::Micros,
};
use synced_world::{PlannedPart, SnapshotWriter, World};

use super::{
    audit::digest_frame,
    reconciliation::{Finished, Reconciliations, Subject, may_patch, view_bytes},
    repairs::Repairs,
};
use crate::{
    config::{SNAPSHOT_PART_BYTES, SNAPSHOT_PART_INTERVAL},
    gateway::{backlog::Pending, ledger::price},
    room::{
        io::{RoomIo, for_client},
        live::{LiveLane, catch_up::LiveCatchUp},
        views::Views,
    },
    secret::Secret,
    stats::ServerStats,
    timers::earliest,
};

/// The snapshots in progress, and the clients that wait for the next one.
#[derive(Debug)]
pub(crate) struct JoinSnapshots {
    waiting: Vec<ConnectionId>,
    repairs: Repairs,
    reconciliations: Reconciliations,
    /// Only the first is being sent.
    ready: VecDeque<JoinSnapshot>,
    made: u64,
    sent: u64,
    patched: u64,
    mismatches: u64,
}

#[derive(Debug)]
struct JoinSnapshot {
    receivers: Vec<ConnectionId>,
    world: SnapshotWriter,
    /// The parts that take the place of the world's.
    patch: Option<vec::IntoIter<Vec<Correction>>>,
    live: LiveCatchUp,
    next_part_at: Micros,
}

impl JoinSnapshots {
    pub(crate) fn new(secret: Secret) -> Self {
        Self {
            waiting: Vec::new(),
            repairs: Repairs::default(),
            reconciliations: Reconciliations::new(secret),
            ready: VecDeque::new(),
            made: 0,
            sent: 0,
            patched: 0,
            mismatches: 0,
        }
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        let next = self.ready.front().map_or_else(
            || self.repairs.deadline(),
            |snapshot| Some(snapshot.next_part_at),
        );
        earliest([next, self.reconciliations.deadline()])
    }

    pub(crate) fn add(&mut self, id: ConnectionId) {
        self.waiting.push(id);
    }

    /// Forgets a connection that no longer has a player.
    pub(crate) fn remove(&mut self, id: ConnectionId) {
        self.repairs.remove(id);
        self.reconciliations.remove(id);
        self.ready.retain_mut(|snapshot| {
            snapshot.receivers.retain(|other| *other != id);
            !snapshot.receivers.is_empty()
        });
    }

    /// Discards the snapshots in progress and the waiting clients.
    pub(crate) fn cancel(&mut self) {
        self.waiting.clear();
        self.ready.clear();
    }

    /// Returns the clients for whom a view is kept, each with its memory in bytes.
    pub(crate) fn kept_views(&self) -> impl Iterator<Item = (ConnectionId, usize)> {
        self.reconciliations.kept_views()
    }

    pub(crate) fn release_buffers(&mut self) {
        self.reconciliations.release_sketch();
    }

    /// Returns the waiting clients for which a snapshot can be started: all of them, or else the
    /// first.
    pub(crate) fn take_waiting(&mut self, is_shared: bool) -> Option<Vec<ConnectionId>> {
        let count = if is_shared { self.waiting.len() } else { 1 };
        (self.ready.is_empty() && !self.waiting.is_empty())
            .then(|| self.waiting.drain(..count).collect())
    }

    /// Starts a snapshot or a patch for clients that were just welcomed.
    pub(in crate::room) fn start(
        &mut self,
        receivers: Vec<ConnectionId>,
        world: &World,
        live: &LiveLane,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) {
        self.freeze(receivers, None, world, views, io);
        self.reconciliations.step(io);
        self.send_next_part(live, views, io);
    }

    pub(in crate::room) fn on_repair(
        &mut self,
        id: ConnectionId,
        occasion: Occasion,
        io: &RoomIo<'_>,
    ) {
        // A request can cross a second welcome. The world that is under way then answers it, and
        // the client would not expect another.
        if !io.gateway.awaits_snapshot(id) {
            self.repairs.add(io.now, id, occasion, io.config.epsilon);
        }
    }

    pub(in crate::room) fn on_cells(
        &mut self,
        id: ConnectionId,
        cells: &SketchCells,
        io: &mut RoomIo<'_>,
    ) {
        if let Some(finished) = self.reconciliations.on_cells(id, cells, io) {
            self.on_reconciled(finished, io);
        }
    }

    /// Does the next step of the repairs, the sketch and the snapshots, if one is due.
    pub(in crate::room) fn tick(
        &mut self,
        world: &World,
        live: &LiveLane,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) {
        // A repair must not overtake the updates in a backlog.
        if self.ready.is_empty()
            && let Some((id, occasion)) = self.repairs.pop_due(io.now, |id| {
                io.gateway.has_backlog(id) || io.gateway.is_in_debt(io.now, id)
            })
        {
            self.mismatches += u64::from(occasion == Occasion::Audit);
            self.freeze(vec![id], Some(occasion), world, views, io);
        }
        while let Some(finished) = self.reconciliations.pop_overdue(io.now) {
            self.on_reconciled(finished, io);
        }
        self.reconciliations.step(io);
        self.send_next_part(live, views, io);
    }

    /// Copies the view that the clients share, and holds back their updates.
    fn freeze(
        &mut self,
        mut receivers: Vec<ConnectionId>,
        occasion: Option<Occasion>,
        world: &World,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) {
        let Some(&first) = receivers.first() else {
            return;
        };
        let view = if views.is_open() {
            world.clone()
        } else {
            for_client(io, first, |_| views.of(first).filter(world))
        };
        for &connection in &receivers {
            io.gateway.begin_snapshot(connection, world);
        }
        io.gateway
            .charge_all(io.now, &receivers, price::scan(2 * view.amount().nodes));
        let patched: Vec<_> = receivers
            .extract_if(.., |id| {
                may_patch(*id, &view, occasion, io)
                    && io
                        .gateway
                        .reserve_queue(io.now, *id, view_bytes(&view))
                        .is_ok()
            })
            .take(self.reconciliations.vacancies())
            .collect();
        // The last user gets the view itself, so a single client costs no second copy.
        let mut copies = iter::repeat_n(view, patched.len() + usize::from(!receivers.is_empty()));
        for (connection, view) in patched.into_iter().zip(&mut copies) {
            self.reconciliations.add(Subject {
                connection,
                view,
                occasion,
            });
        }
        if let Some(view) = copies.next() {
            self.push(receivers, view, None, io);
        }
    }

    fn on_reconciled(&mut self, (subject, items): Finished, io: &mut RoomIo<'_>) {
        let patch = items.map(|items| subject.view.corrections(&items));
        self.push(vec![subject.connection], subject.view, patch, io);
    }

    fn push(
        &mut self,
        receivers: Vec<ConnectionId>,
        view: World,
        patch: Option<Vec<Vec<Correction>>>,
        io: &mut RoomIo<'_>,
    ) {
        if patch.is_some() {
            self.patched += 1;
        } else {
            self.made += 1;
            self.sent += receivers.len() as u64;
        }
        self.ready.push_back(JoinSnapshot {
            receivers,
            world: SnapshotWriter::new(view, io.cluster.stamp(io.now), SNAPSHOT_PART_BYTES),
            patch: patch.map(Vec::into_iter),
            live: LiveCatchUp::default(),
            next_part_at: io.now,
        });
    }

    /// Queues the next part, if it is due.
    fn send_next_part(&mut self, live: &LiveLane, views: &Views, io: &mut RoomIo<'_>) {
        let Some(snapshot) = self
            .ready
            .front_mut()
            .filter(|snapshot| snapshot.next_part_at <= io.now)
        else {
            return;
        };
        snapshot.next_part_at = io.now + SNAPSHOT_PART_INTERVAL;
        let planned = snapshot
            .patch
            .is_none()
            .then(|| snapshot.world.plan_next())
            .flatten();
        let (frame, is_last) = match planned {
            // A part with nodes that only this view has is smaller as a frame.
            Some(part) if !part.is_last() && part.memory_bytes() < SNAPSHOT_PART_BYTES => {
                (Ok(Pending::Part(Arc::new(part))), false)
            }
            planned => {
                let (nodes, copied) = planned
                    .as_ref()
                    .map_or((0, 0), |part| (part.node_count(), part.memory_bytes()));
                let message = snapshot.next_message(planned, live, views);
                let frame = control::encode(&message);
                let work = price::part(nodes, frame.as_deref().map_or(0, <[u8]>::len))
                    + price::copy(copied as u64);
                io.gateway.charge_all(io.now, &snapshot.receivers, work);
                (
                    frame.map(Pending::Frame),
                    matches!(
                        message,
                        ServerMessage::Snapshot(SnapshotPart { last: true, .. })
                    ),
                )
            }
        };
        let digest = (is_last && snapshot.patch.is_some())
            .then(|| digest_frame(snapshot.world.world().digest(), Occasion::Patch))
            .flatten();
        snapshot.receivers.retain(|&id| {
            match &frame {
                _ if !io.gateway.awaits_snapshot(id) => {}
                Ok(frame) if is_last => {
                    let frames = [frame.clone()]
                        .into_iter()
                        .chain(digest.clone().map(Pending::Frame));
                    io.gateway.end_snapshot(io.now, id, frames);
                }
                Ok(frame) => io.gateway.send_paced(io.now, id, [frame.clone()]),
                Err(_) => io.gateway.close(id, CloseCode::Done),
            }
            io.gateway.awaits_snapshot(id)
        });
        if snapshot.receivers.is_empty() {
            self.ready.pop_front();
        }
    }

    pub(crate) const fn add_stats(&self, stats: &mut ServerStats) {
        stats.counters.snapshots_made += self.made;
        stats.counters.snapshots_sent += self.sent;
        stats.counters.reconciliations += self.patched;
        stats.counters.view_mismatches += self.mismatches;
    }
}

impl JoinSnapshot {
    fn next_message(
        &mut self,
        planned: Option<PlannedPart>,
        live: &LiveLane,
        views: &Views,
    ) -> ServerMessage {
        if let Some(corrections) = self.patch.as_mut().and_then(Iterator::next) {
            return ServerMessage::Patch(corrections);
        }
        let mut part = self.next_part(planned, live);
        // Live values are newer than the snapshot's world, and may have been hidden since.
        for view in self
            .receivers
            .iter()
            .filter(|_| !views.is_open())
            .map(|id| views.of(*id))
        {
            part.live
                .retain(|entry| view.shows_property(entry.node, entry.property));
            part.poses.retain(|pose| view.shows(pose.node));
        }
        ServerMessage::Snapshot(part)
    }

    /// Returns the next part: first the world, then the live values and poses of its nodes.
    fn next_part(&mut self, planned: Option<PlannedPart>, live: &LiveLane) -> SnapshotPart {
        let (mut part, bytes_left) = match planned.map(|part| part.write()) {
            Some(part) if !part.last => return part,
            Some(part) => (part, self.world.room()),
            None => (self.world.empty_part(), SNAPSHOT_PART_BYTES),
        };
        for frame in
            live.next_for_snapshot(&mut self.live, bytes_left, self.world.world().log_index())
        {
            part.live.extend(frame.live);
            part.poses.extend(frame.poses);
        }
        let world = self.world.world();
        part.live.retain(|entry| world.node(entry.node).is_some());
        part.poses.retain(|pose| world.node(pose.node).is_some());
        part.last = self.live.is_complete();
        part
    }
}
