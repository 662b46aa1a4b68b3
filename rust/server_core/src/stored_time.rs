//! Finds the session time at which a server has stopped.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::GroupId,
    message::LogEntry,
    replica,
    store::{EntryKind, StoredGroup},
};

use crate::{
    directory::change::{DirectoryEntry, DirectoryPart},
    room::log::restore::snapshot_stamp,
};

/// Returns the latest timestamp in a store, or zero for a new one. A log that cannot be decoded is
/// skipped here, and reported when it is applied.
pub(crate) fn latest_stamp(groups: &[StoredGroup]) -> HlcTimestamp {
    groups
        .iter()
        .filter_map(last_stamp)
        .max()
        .unwrap_or_default()
}

fn last_stamp(log: &StoredGroup) -> Option<HlcTimestamp> {
    let last = log
        .entries
        .iter()
        .rfind(|entry| entry.kind == EntryKind::Normal && !entry.data.is_empty());
    match (log.group, last) {
        (GroupId::DIRECTORY, Some(entry)) => {
            let DirectoryEntry { at, .. } = replica::decode(&entry.data).ok()?;
            Some(HlcTimestamp::from_physical(at))
        }
        (GroupId::DIRECTORY, None) => match replica::decode(log.snapshot.parts.first()?) {
            Ok(DirectoryPart::Head { time, .. }) => Some(HlcTimestamp::from_physical(time)),
            _ => None,
        },
        (_, Some(entry)) => Some(replica::decode::<LogEntry>(&entry.data).ok()?.hlc),
        (_, None) => snapshot_stamp(&log.snapshot.parts).ok(),
    }
}
