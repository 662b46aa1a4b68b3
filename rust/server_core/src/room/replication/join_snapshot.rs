//! Sends the whole world to players who join.
//!
//! All who wait share one snapshot, and it is made part by part, so that other events are not delayed.

use bytes::Bytes;
use synced_protocol::{
    control,
    link::{CloseCode, ConnectionId},
    message::{ServerMessage, SnapshotPart},
    time::Micros,
};
use synced_world::SnapshotWriter;

use crate::{
    config::{SNAPSHOT_PART_BYTES, SNAPSHOT_PART_INTERVAL},
    connection::ConnectionState,
    live_catch_up::LiveCatchUp,
    live_values::{ChangeTick, LiveValues},
    server::Server,
    trackers::Trackers,
};

/// The snapshot that is being made, and the clients that wait for the next one.
#[derive(Debug, Default)]
pub(crate) struct JoinSnapshots {
    waiting: Vec<ConnectionId>,
    current: Option<JoinSnapshot>,
}

/// A snapshot that is being made.
#[derive(Debug)]
struct JoinSnapshot {
    receivers: Vec<ConnectionId>,
    world: SnapshotWriter,
    live_catch_up: LiveCatchUp,
    next_part_at: Micros,
}

impl JoinSnapshots {
    /// When the next part is due.
    pub(crate) fn next_part_at(&self) -> Option<Micros> {
        self.current.as_ref().map(|snapshot| snapshot.next_part_at)
    }

    /// Discards the current snapshot and all who wait.
    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }

    pub(crate) fn add(&mut self, id: ConnectionId) {
        self.waiting.push(id);
    }
}

impl Server {
    /// Starts a snapshot for all who wait. Clients that come meanwhile wait for the next one.
    pub(crate) fn start_join_snapshot(&mut self, now: Micros) {
        if self.join_snapshots.current.is_some() || self.join_snapshots.waiting.is_empty() {
            return;
        }
        let waiting = std::mem::take(&mut self.join_snapshots.waiting);
        let receivers: Vec<_> = waiting
            .into_iter()
            .filter(|id| self.begin_join(now, *id))
            .collect();
        if receivers.is_empty() {
            return;
        }
        self.metrics.counters.snapshots_made += 1;
        let hlc = self.stamp(now);
        self.join_snapshots.current = Some(JoinSnapshot {
            receivers,
            world: SnapshotWriter::new(self.world.clone(), hlc, SNAPSHOT_PART_BYTES),
            live_catch_up: LiveCatchUp::default(),
            next_part_at: now,
        });
        self.continue_join_snapshot(now);
    }

    /// Makes and sends the next part, if it is due.
    pub(crate) fn continue_join_snapshot(&mut self, now: Micros) {
        let Some(snapshot) = &mut self.join_snapshots.current else {
            return;
        };
        if snapshot.next_part_at > now {
            return;
        }
        snapshot.next_part_at = now + SNAPSHOT_PART_INTERVAL;
        let part = snapshot.next_part(&self.live_values, &self.trackers);
        let is_last = part.last;
        let receivers = std::mem::take(&mut snapshot.receivers);
        let frame = control::encode(&ServerMessage::Snapshot(part));
        let receivers: Vec<_> = receivers
            .into_iter()
            .filter(|id| self.send_part(now, *id, frame.as_ref().ok(), is_last))
            .collect();
        match &mut self.join_snapshots.current {
            Some(snapshot) if !is_last && !receivers.is_empty() => snapshot.receivers = receivers,
            _ => self.join_snapshots.current = None,
        }
    }

    /// Returns whether the client is still connected and was welcomed.
    fn begin_join(&mut self, now: Micros, id: ConnectionId) -> bool {
        let connection = self.connections.get(&id);
        let Some(ConnectionState::Joining(player)) = connection.map(|connection| connection.state)
        else {
            return false;
        };
        if !self.send_welcome(now, id, player, false) {
            return false;
        }
        self.metrics.counters.snapshots_sent += 1;
        let Some(connection) = self.connections.get_mut(&id) else {
            return false;
        };
        connection.backlog.begin_snapshot();
        true
    }

    /// Returns whether the client is still connected and needs further parts.
    fn send_part(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frame: Option<&Bytes>,
        is_last: bool,
    ) -> bool {
        let connection = self.connections.get_mut(&id);
        let Some(connection) = connection.filter(|it| it.backlog.awaits_snapshot()) else {
            return false;
        };
        let Some(frame) = frame else {
            self.disconnect(now, id, CloseCode::Done);
            return false;
        };
        if connection.backlog.push_missed(frame.clone()).is_err() {
            self.disconnect(now, id, CloseCode::TooSlow);
            return false;
        }
        if is_last {
            connection.backlog.end_snapshot();
        }
        self.send_backlog(now, id);
        true
    }
}

impl JoinSnapshot {
    /// The next part: first the world, then live values and poses of the nodes in it.
    fn next_part(&mut self, values: &LiveValues, trackers: &Trackers) -> SnapshotPart {
        /// The tick since which everything has changed.
        const ALWAYS: ChangeTick = 0;
        let world_part = self.world.next();
        let (mut part, room) = match world_part {
            Some(part) if !part.last => return part,
            Some(part) => (part, self.world.room()),
            None => (self.world.empty_part(), SNAPSHOT_PART_BYTES),
        };
        let frames = self
            .live_catch_up
            .next_frames(ALWAYS, room, values, trackers);
        for frame in frames {
            part.live.extend(frame.live);
            part.poses.extend(frame.poses);
        }
        let world = self.world.world();
        part.live.retain(|entry| world.node(entry.node).is_some());
        part.poses.retain(|pose| world.node(pose.node).is_some());
        part.last = self.live_catch_up.is_complete();
        part
    }
}
