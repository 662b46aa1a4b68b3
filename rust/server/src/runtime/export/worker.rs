//! The thread that brings one sink up to date with the history.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use synced_events::{Cursor, Exporter, RoomName, SnapshotReason};
use synced_protocol::id::GroupId;

use super::{
    metrics::SinkMetrics,
    shared_history::SharedHistory,
    sink::{Sink, SinkError},
};

/// The size of the log entries in one batch, above which it ends.
const BATCH_BYTES: usize = 256 * 1024;
/// How often an idle sink is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The delay after an error.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// How long after a room was unloaded its followers check that the leader has exported all of it.
const TAKEOVER_DELAY: Duration = Duration::from_secs(5);

pub(super) struct Worker {
    sink: Box<dyn Sink>,
    history: Arc<SharedHistory>,
    metrics: SinkMetrics,
    rooms: BTreeMap<GroupId, RoomExport>,
    is_failing: bool,
}

/// The progress of one room.
struct RoomExport {
    name: RoomName,
    /// The position in the history up to which the sink has everything, if that is known.
    position: Option<u64>,
    /// The copy of the world at `position`, and the sink's cursor. An unloaded room needs neither.
    exporter: Option<(Exporter, Option<Cursor>)>,
    /// The last known `position`, for the backlog's metric.
    exported: u64,
    /// Whether the room had items to export when the history last listed it.
    is_behind: bool,
    is_failing: bool,
    unloaded_at: Option<Instant>,
    retry_at: Option<Instant>,
}

impl Worker {
    pub(super) const fn new(
        metrics: SinkMetrics,
        sink: Box<dyn Sink>,
        history: Arc<SharedHistory>,
    ) -> Self {
        Self {
            sink,
            history,
            metrics,
            rooms: BTreeMap::new(),
            is_failing: false,
        }
    }

    /// Exports until the server has stopped and nothing more can be written.
    pub(super) fn run(mut self) {
        let mut revision = 0;
        loop {
            let has_ended = self.history.has_ended();
            let due = self.find_due_rooms();
            let is_available = self.check_sink();
            let mut has_advanced = false;
            for room in due.into_iter().filter(|_| is_available) {
                match self.export(room) {
                    Ok(()) => has_advanced = true,
                    // Without the sink, each further room would wait for a timeout.
                    Err(error) if self.check_sink() => self.on_room_failed(room, &error),
                    Err(_) => break,
                }
            }
            if has_advanced {
                continue;
            } else if has_ended {
                return;
            } else if is_available {
                revision = self.history.wait(revision, CHECK_INTERVAL);
            } else {
                thread::sleep(RETRY_DELAY);
            }
        }
    }

    /// Returns the rooms with items that this server should export now.
    fn find_due_rooms(&mut self) -> Vec<GroupId> {
        let (now, mut due, mut backlog) = (Instant::now(), Vec::new(), 0);
        let mut unfinished = BTreeSet::new();
        let history = self.history.lock();
        let gone: Vec<_> = self
            .rooms
            .extract_if(.., |id, _| history.room(*id).is_none())
            .collect();
        for (id, kept) in history.rooms() {
            let room = self
                .rooms
                .entry(id)
                .or_insert_with(|| RoomExport::new(kept.name()));
            room.unloaded_at = (!kept.is_loaded()).then(|| room.unloaded_at.unwrap_or(now));
            let is_overdue = room
                .unloaded_at
                .is_some_and(|at| at + TAKEOVER_DELAY <= now);
            if self.sink.is_shared() && !kept.leads() && !is_overdue {
                room.reset();
                room.is_behind = false;
                continue;
            }
            room.is_behind = room.position != Some(kept.end());
            backlog += kept.end().saturating_sub(room.exported.max(kept.base().1));
            // A closed room must be finished before the next one with its code begins.
            let is_next = room.is_behind && unfinished.insert(kept.name().0);
            if !room.is_behind && !kept.is_loaded() {
                room.exporter = None;
            } else if is_next && room.retry_at.is_none_or(|at| at <= now) {
                due.push(id);
            }
        }
        drop(history);
        self.metrics.backlog.set(backlog.cast_signed());
        for (_, room) in gone.iter().filter(|(_, room)| room.is_behind) {
            self.metrics.gaps.inc();
            tracing::warn!(
                "{} may lack the last events of room {}, which is no longer in memory; \
                 they are exported if the room is opened again",
                self.sink,
                room.name
            );
        }
        due
    }

    fn check_sink(&mut self) -> bool {
        let result = self.sink.check();
        let was_failing = mem::replace(&mut self.is_failing, result.is_err());
        match &result {
            Ok(()) if was_failing => tracing::info!("the export to {} continues", self.sink),
            Ok(()) => {}
            Err(error) => {
                self.metrics.failures.inc();
                self.rooms.values_mut().for_each(RoomExport::reset);
                if !was_failing {
                    tracing::warn!(
                        "cannot export to {}: {error}; the game is not affected, and the export \
                         catches up later",
                        self.sink
                    );
                }
            }
        }
        result.is_ok()
    }

    /// Exports one batch of a room.
    fn export(&mut self, id: GroupId) -> Result<(), SinkError> {
        let Some(room) = self.rooms.get_mut(&id) else {
            return Ok(());
        };
        // The progress is put back only after a success, because a failed write may have happened.
        let (mut exporter, mut stored, position) =
            match (room.exporter.take(), room.position.take()) {
                (Some((exporter, stored)), Some(position)) => (exporter, stored, position),
                _ => {
                    let stored = self.sink.cursor(room.name)?;
                    let history = self.history.lock();
                    let Some((base, position)) = history.room(id).map(|kept| kept.base()) else {
                        return Ok(());
                    };
                    (
                        Exporter::new(room.name, base.clone(), stored),
                        stored,
                        position,
                    )
                }
            };
        let items = self
            .history
            .lock()
            .room(id)
            .and_then(|kept| kept.read(position, BATCH_BYTES));
        let Some(items) = items else { return Ok(()) };
        let batch = exporter.export(&items);
        if batch.cursor.is_some() {
            if !self
                .sink
                .write(room.name, stored, &batch, exporter.world())?
            {
                return Ok(());
            }
            stored = batch.cursor;
            self.metrics.events.inc_by(batch.events.len() as u64);
        }
        if batch.snapshot == Some(SnapshotReason::Gap) {
            self.metrics.gaps.inc();
            tracing::warn!(
                "the export of room {} to {} has restarted from a snapshot, because this server \
                 no longer has the changes that it missed; to bridge longer outages, raise \
                 export.history_bytes",
                room.name,
                self.sink
            );
        }
        room.exported = position + items.len() as u64;
        room.position = Some(room.exported);
        room.exporter = Some((exporter, stored));
        room.is_behind = false;
        room.is_failing = false;
        Ok(())
    }

    fn on_room_failed(&mut self, id: GroupId, error: &SinkError) {
        self.metrics.failures.inc();
        if let Some(room) = self.rooms.get_mut(&id) {
            room.retry_at = Some(Instant::now() + RETRY_DELAY);
            if !mem::replace(&mut room.is_failing, true) {
                tracing::warn!("cannot export room {} to {}: {error}", room.name, self.sink);
            }
        }
    }
}

impl RoomExport {
    const fn new(name: RoomName) -> Self {
        Self {
            name,
            position: None,
            exporter: None,
            exported: 0,
            is_behind: false,
            is_failing: false,
            unloaded_at: None,
            retry_at: None,
        }
    }

    /// Makes the next batch start from the sink's cursor.
    fn reset(&mut self) {
        (self.position, self.exporter) = (None, None);
    }
}
