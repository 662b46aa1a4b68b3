//! Continues the export of one room from the cursor that a sink has stored.

use synced_protocol::{hlc::HlcTimestamp, id::LogIndex, message::LogEntry, replica};
use synced_world::World;

use crate::{
    cloud_event::{EventWriter, SnapshotReason, Touched},
    cursor::Cursor,
    feed::{FeedItem, Follower, RoomName},
};

/// What a sink must store atomically.
#[derive(Debug, Default)]
pub struct Batch {
    /// The CloudEvents, each one line of JSON.
    pub events: Vec<String>,
    /// The cursor after the batch, or `None` if there is nothing to store.
    pub cursor: Option<Cursor>,
    /// The reason of the batch's last snapshot. If it is set, a read model must be rebuilt.
    pub snapshot: Option<SnapshotReason>,
    /// The parts of the room that the commits have changed.
    pub touched: Touched,
}

/// Turns a room's feed into batches, and leaves out what the sink already has.
#[derive(Debug)]
pub struct Exporter {
    room: RoomName,
    follower: Follower,
    phase: Phase,
}

#[derive(Debug)]
enum Phase {
    /// The follower has not reached the sink's cursor, or the sink has none.
    Seeking(Option<Cursor>),
    Writing(Box<EventWriter>),
}

impl Exporter {
    /// Starts at the [base](crate::RoomHistory::base) of a room's history.
    #[must_use]
    pub const fn new(room: RoomName, base: Follower, stored: Option<Cursor>) -> Self {
        Self {
            room,
            follower: base,
            phase: Phase::Seeking(stored),
        }
    }

    /// The world after the last batch.
    #[must_use]
    pub const fn world(&self) -> &World {
        self.follower.world()
    }

    /// Returns the batch for the next items of the history.
    pub fn export(&mut self, items: &[FeedItem]) -> Batch {
        let mut batch = Batch::default();
        self.seek(None, &mut batch);
        for item in items {
            match item {
                FeedItem::Entry(index, entry) => {
                    let Ok(entry) = replica::decode::<LogEntry>(entry) else {
                        continue;
                    };
                    self.seek(Some(entry.hlc), &mut batch);
                    let update = self.follower.apply_decoded(*index, entry);
                    if let Phase::Writing(writer) = &mut self.phase {
                        batch.events.extend(update.and_then(|update| {
                            writer.commit(&self.follower, &update, &mut batch.touched)
                        }));
                        batch.cursor = Some(Cursor::of(&self.follower));
                    }
                }
                FeedItem::World(world, time) => {
                    let has_gap = world.log_index() > self.world().log_index();
                    if self.follower.replace(world, *time)
                        && matches!(self.phase, Phase::Writing(_))
                    {
                        self.restart(
                            if has_gap {
                                SnapshotReason::Gap
                            } else {
                                SnapshotReason::Replaced
                            },
                            None,
                            &mut batch,
                        );
                    }
                }
                FeedItem::Unloaded {
                    is_closed: true, ..
                } => {
                    if let Phase::Writing(writer) = &self.phase {
                        let cursor = Cursor {
                            is_closed: true,
                            ..Cursor::of(&self.follower)
                        };
                        batch.events.push(writer.closed(cursor));
                        batch.cursor = Some(cursor);
                    }
                }
                FeedItem::Unloaded { .. } | FeedItem::Leads(_) | FeedItem::Live(..) => {}
            }
            self.seek(None, &mut batch);
        }
        batch
    }

    /// Starts writing if the follower is at the sink's cursor, or can never get there. `next` is
    /// the time of the entry that is about to be applied.
    fn seek(&mut self, next: Option<HlcTimestamp>, batch: &mut Batch) {
        let Phase::Seeking(stored) = self.phase else {
            return;
        };
        let Some(stored) = stored else {
            if next.is_some() || self.world().log_index() > LogIndex::ZERO {
                self.restart(SnapshotReason::Start, next, batch);
            }
            return;
        };
        let own = Cursor::of(&self.follower);
        if stored.is_closed {
            // Only a new room with the same code has later entries.
            if next.is_some_and(|next| next > stored.time) {
                self.restart(SnapshotReason::Start, next, batch);
            }
        } else if (own.index, own.digest) == (stored.index, stored.digest)
            && own.time >= stored.time
        {
            // An earlier room with the same code may have passed through the same state.
            self.phase = Phase::Writing(Box::new(EventWriter::new(self.room, self.world())));
        } else if own.index > stored.index {
            // An earlier room with the same code must not replace a later one.
            if own.time > stored.time {
                self.restart(SnapshotReason::Gap, next, batch);
            }
        } else if next.is_some_and(|next| next > stored.time) {
            self.restart(SnapshotReason::Replaced, next, batch);
        }
    }

    fn restart(&mut self, reason: SnapshotReason, next: Option<HlcTimestamp>, batch: &mut Batch) {
        let mut writer = EventWriter::new(self.room, &World::new());
        if let Some(first) = next.filter(|_| self.world().log_index() == LogIndex::ZERO) {
            writer.begin_at(first);
        }
        batch.events.push(writer.snapshot(&self.follower, reason));
        batch.cursor = Some(Cursor::of(&self.follower));
        batch.snapshot = Some(reason);
        self.phase = Phase::Writing(Box::new(writer));
    }
}
