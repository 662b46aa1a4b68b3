//! What the audit needs to take a room back to an earlier entry.

use std::collections::BTreeMap;

use synced_protocol::{
    id::LogIndex,
    message::LogEntry,
    replica,
    room::RoomCode,
    store::{EntryKind, RaftEntry},
};
use synced_server_core::recovery::RoomReport;
use synced_world::World;

/// The committed entries of a room since its log began.
#[derive(Debug, Default, Clone)]
pub(super) struct History {
    start: World,
    entries: BTreeMap<LogIndex, RaftEntry>,
}

impl History {
    pub(super) const fn starting_with(start: World) -> Self {
        Self {
            start,
            entries: BTreeMap::new(),
        }
    }

    /// Returns the first index at which a log has another entry than the committed one.
    pub(super) fn first_difference(&self, log: &[RaftEntry]) -> Option<LogIndex> {
        let differs = |logged: &&RaftEntry| {
            self.entries
                .get(&logged.index)
                .is_some_and(|known| known != *logged)
        };
        log.iter().find(differs).map(|entry| entry.index)
    }

    /// Drops the entries from `end` on, and returns the world after the others.
    pub(super) fn truncate(&mut self, end: LogIndex) -> World {
        self.entries.split_off(&end);
        let mut world = self.start.clone();
        for (raft, entry) in self.changes() {
            let _ = world.apply(raft.index, &entry, &mut Vec::new());
        }
        world
    }

    pub(super) fn push(&mut self, entry: &RaftEntry) {
        self.entries.insert(entry.index, entry.clone());
    }

    pub(super) fn changes(&self) -> impl DoubleEndedIterator<Item = (&RaftEntry, LogEntry)> {
        let normal = self
            .entries
            .values()
            .filter(|entry| entry.kind == EntryKind::Normal);
        normal.filter_map(|raft| Some((raft, replica::decode(&raft.data).ok()?)))
    }
}

/// What a command says about one room, and what it could have known.
#[derive(Debug)]
pub struct Recovered<'a> {
    /// The room.
    pub code: RoomCode,
    /// The command's report.
    pub report: &'a RoomReport,
    /// The entries on the disk that the report names, committed or not.
    pub entries: Vec<RaftEntry>,
    /// The last committed entry that the command must have found.
    pub available: LogIndex,
}
