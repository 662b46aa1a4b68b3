//! Sends the whole world to joining players.
//!
//! All waiting clients share one snapshot, unless their views differ. It is encoded part by part,
//! so that other events are not delayed.

use synced_protocol::{
    control,
    link::{CloseCode, ConnectionId},
    message::{ServerMessage, SnapshotPart},
    time::Micros,
};
use synced_world::{SnapshotWriter, World};

use crate::{
    config::{SNAPSHOT_PART_BYTES, SNAPSHOT_PART_INTERVAL},
    room::{
        io::RoomIo,
        live::{LiveLane, catch_up::LiveCatchUp},
        views::Views,
    },
    stats::ServerStats,
};

/// The snapshot in progress, and the clients that wait for the next one.
#[derive(Debug, Default)]
pub(crate) struct JoinSnapshots {
    waiting: Vec<ConnectionId>,
    current: Option<JoinSnapshot>,
    made: u64,
    sent: u64,
}

#[derive(Debug)]
struct JoinSnapshot {
    receivers: Vec<ConnectionId>,
    world: SnapshotWriter,
    live: LiveCatchUp,
    next_part_at: Micros,
}

impl JoinSnapshots {
    pub(crate) fn deadline(&self) -> Option<Micros> {
        self.current.as_ref().map(|snapshot| snapshot.next_part_at)
    }

    pub(crate) fn add(&mut self, id: ConnectionId) {
        self.waiting.push(id);
    }

    /// Discards the snapshot in progress and the waiting clients.
    pub(crate) fn cancel(&mut self) {
        self.waiting.clear();
        self.current = None;
    }

    /// Returns the waiting clients for which a snapshot can be started: all of them, or else the
    /// first.
    pub(crate) fn take_waiting(&mut self, is_shared: bool) -> Option<Vec<ConnectionId>> {
        let count = if is_shared { self.waiting.len() } else { 1 };
        (self.current.is_none() && !self.waiting.is_empty())
            .then(|| self.waiting.drain(..count).collect())
    }

    /// Starts a snapshot for clients that were just welcomed.
    pub(in crate::room) fn start(
        &mut self,
        receivers: Vec<ConnectionId>,
        world: &World,
        live: &LiveLane,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) {
        if receivers.is_empty() {
            return;
        }
        self.made += 1;
        self.sent += receivers.len() as u64;
        receivers
            .iter()
            .for_each(|id| io.gateway.begin_snapshot(*id));
        let world = if views.is_open() {
            world.clone()
        } else {
            views.of(receivers[0]).filter(world)
        };
        self.current = Some(JoinSnapshot {
            receivers,
            world: SnapshotWriter::new(world, io.cluster.stamp(io.now), SNAPSHOT_PART_BYTES),
            live: LiveCatchUp::default(),
            next_part_at: io.now,
        });
        self.send_next_part(live, views, io);
    }

    /// Encodes and sends the next part, if it is due.
    pub(in crate::room) fn send_next_part(
        &mut self,
        live: &LiveLane,
        views: &Views,
        io: &mut RoomIo<'_>,
    ) {
        let Some(snapshot) = self
            .current
            .as_mut()
            .filter(|snapshot| snapshot.next_part_at <= io.now)
        else {
            return;
        };
        snapshot.next_part_at = io.now + SNAPSHOT_PART_INTERVAL;
        let mut part = snapshot.next_part(live);
        // Live values are newer than the snapshot's world, and may have been hidden since.
        for view in snapshot
            .receivers
            .iter()
            .filter(|_| !views.is_open())
            .map(|id| views.of(*id))
        {
            part.live
                .retain(|entry| view.shows_property(entry.node, entry.property));
            part.poses.retain(|pose| view.shows(pose.node));
        }
        let is_last = part.last;
        let frame = control::encode(&ServerMessage::Snapshot(part));
        snapshot.receivers.retain(|&id| {
            match &frame {
                _ if !io.gateway.awaits_snapshot(id) => {}
                Ok(frame) => io.gateway.send_paced(io.now, id, [frame.clone()], is_last),
                Err(_) => io.gateway.close(id, CloseCode::Done),
            }
            io.gateway.awaits_snapshot(id)
        });
        if snapshot.receivers.is_empty() {
            self.current = None;
        }
    }

    pub(crate) const fn add_stats(&self, stats: &mut ServerStats) {
        stats.counters.snapshots_made += self.made;
        stats.counters.snapshots_sent += self.sent;
    }
}

impl JoinSnapshot {
    /// Returns the next part: first the world, then the live values and poses of its nodes.
    fn next_part(&mut self, live: &LiveLane) -> SnapshotPart {
        let (mut part, bytes_left) = match self.world.next() {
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
