//! Reads the directory of a stopped server.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{GroupId, ServerId},
    replica::{self, ReplicaError},
    room::RoomCode,
    store::{EntryKind, StoredGroup},
};

use super::{change::DirectoryEntry, state::DirectoryState};

/// A room as a stored directory lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredRoom {
    /// The code by which players find the room.
    pub code: RoomCode,
    /// The servers that should hold the room.
    pub servers: Vec<ServerId>,
}

/// Returns the rooms other than the default room, after all entries of the directory's log.
/// There are none if `groups` lacks the directory.
///
/// # Errors
/// Fails if the snapshot or an entry cannot be decoded.
pub fn stored_rooms(groups: &[StoredGroup]) -> Result<BTreeMap<GroupId, StoredRoom>, ReplicaError> {
    let Some(directory) = groups.iter().find(|it| it.group == GroupId::DIRECTORY) else {
        return Ok(BTreeMap::new());
    };
    let mut state = DirectoryState::new();
    for part in &directory.snapshot.parts {
        state.restore(replica::decode(part)?);
    }
    for entry in &directory.entries {
        if entry.kind == EntryKind::Normal && !entry.data.is_empty() {
            let DirectoryEntry { at, change } = replica::decode(&entry.data)?;
            state.apply(at, change);
        }
    }
    let rooms = state.rooms_from(GroupId::FIRST_ROOM).filter_map(|room| {
        Some((
            room.id,
            StoredRoom {
                code: room.settings.as_ref()?.info.code,
                servers: room.target.clone(),
            },
        ))
    });
    Ok(rooms.collect())
}
