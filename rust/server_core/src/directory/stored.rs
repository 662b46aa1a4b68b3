//! Reads the directory of a stopped server, or of a backup.

use synced_protocol::{
    id::GroupId,
    replica::{self, ReplicaError},
    room::RoomCode,
    store::{EntryKind, StoredGroup},
};

use super::{change::DirectoryEntry, state::DirectoryState};

/// Returns the state after all entries of the directory's log.
pub(crate) fn read_directory(directory: &StoredGroup) -> Result<DirectoryState, ReplicaError> {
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
    Ok(state)
}

/// Returns the group of the room with this code, if the directory among `groups` lists it.
///
/// # Errors
/// Fails if the directory's snapshot or one of its entries cannot be decoded.
pub fn find_stored_room(
    groups: &[StoredGroup],
    code: RoomCode,
) -> Result<Option<GroupId>, ReplicaError> {
    let directory = groups
        .iter()
        .find(|stored| stored.group == GroupId::DIRECTORY);
    let state = directory.map(read_directory).transpose()?;
    Ok(state.and_then(|state| Some(state.by_code(code)?.id)))
}
