//! The subfolders of the server's replicas.

use std::path::{Path, PathBuf};

use synced_protocol::store::{Durability, StoredGroup};

use crate::{
    disk::{numbered, numbered_files},
    error::{StorageError, StorageResult},
    identity::StoreIdentity,
    log_contents::LogContents,
    mark::Mark,
    store::LastStop,
};

/// The prefix of a replica's folder name, which ends with a serial number.
const REPLICA: &str = "replica-";
/// A file in the store's folder that identifies format version 1.
const FORMER_FILE: &str = "identity";

/// The serial number and folder of each replica, latest first.
pub(crate) fn replicas(folder: &Path) -> StorageResult<Vec<(u32, PathBuf)>> {
    if folder.join(FORMER_FILE).exists() {
        return Err(StorageError::OtherLayout(folder.to_owned()));
    }
    let replicas = numbered_files(folder, REPLICA)?.into_iter().rev();
    let replicas = replicas.map(|(number, replica)| Some((number.try_into().ok()?, replica)));
    Ok(replicas.flatten().collect())
}

pub(crate) fn replica_folder(folder: &Path, serial: u32) -> PathBuf {
    numbered(folder, REPLICA, serial.into())
}

/// Reads a replica's data, if the server can safely continue with it.
pub(crate) fn read_trusted(
    replica: &Path,
) -> StorageResult<(StoreIdentity, Mark, LastStop, LogContents)> {
    let identity = StoreIdentity::read(replica)?;
    let mark = Mark::open(replica)?;
    let last_stop = match identity.durability {
        _ if mark.is_closed() => LastStop::Orderly,
        _ if mark.was_opened_in_this_boot() => LastStop::Killed,
        Durability::Disk => LastStop::PowerLost,
        Durability::Memory => {
            return Err(StorageError::MemoryLost(replica.to_owned()));
        }
    };
    let log = LogContents::read(replica, mark.acknowledged())?;
    Ok((identity, mark, last_stop, log))
}

/// Reads the data that survived a power loss, without damaged rooms.
pub(crate) fn read_left(replica: &Path) -> StorageResult<(StoreIdentity, Vec<StoredGroup>)> {
    let identity = StoreIdentity::read(replica)?;
    let groups = LogContents::salvage(replica)?.read_all_groups(replica)?;
    Ok((identity, groups))
}

/// Whether the groups contain more than a new cluster's initial membership.
pub(crate) fn has_data(groups: &[StoredGroup]) -> bool {
    let mut groups = groups.iter();
    groups.any(|group| group.snapshot.index.0 > 0 || !group.entries.is_empty())
}
