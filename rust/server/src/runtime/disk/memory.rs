//! The disk of a server that does not persist its worlds.

use std::{collections::BTreeMap, sync::Arc};

use synced_protocol::{
    id::GroupId,
    store::{Lifecycle, Members, StoreWrite, StoredGroup},
};

use super::report::LoadResult;

/// Keeps what is needed to load an unloaded room: its hard state and its latest snapshot.
#[derive(Debug)]
pub(super) struct MemoryDisk {
    rooms: BTreeMap<GroupId, StoredGroup>,
}

impl MemoryDisk {
    pub(super) const fn new() -> Self {
        Self {
            rooms: BTreeMap::new(),
        }
    }

    /// Applies a write. Returns the result if it is a load.
    pub(super) fn write(&mut self, write: &StoreWrite) -> Option<LoadResult> {
        let group = write.group;
        if group < GroupId::FIRST_ROOM || write.lifecycle == Some(Lifecycle::Remove) {
            self.rooms.remove(&group);
            return None;
        }
        let room = self
            .rooms
            .entry(group)
            .or_insert_with(|| StoredGroup::new(group, Members::default()));
        room.hard_state = write.hard_state.unwrap_or(room.hard_state);
        if let Some(snapshot) = &write.snapshot {
            room.snapshot = Arc::clone(snapshot);
        }
        (write.lifecycle == Some(Lifecycle::Load)).then(|| Ok(room.clone()))
    }
}
