//! Reads the remaining data from a folder that its server cannot safely continue with.

use std::path::Path;

use synced_protocol::{id::LogIndex, store::StoredGroup};

use crate::{
    disk::FolderLock,
    error::{StorageError, StorageResult},
    identity::StoreIdentity,
    replicas::{has_data, read_left, read_trusted, replicas},
    store::{LastStop, Store},
};

/// The data found in a folder, whether or not its server may continue as the same replica. The
/// folder stays locked while this value exists.
#[derive(Debug)]
pub struct Salvage {
    /// The replica that the data belongs to.
    pub identity: StoreIdentity,
    /// How the last run ended if [`Store::open`] would accept the data, and otherwise the reason
    /// why it would not.
    pub standing: StorageResult<LastStop>,
    /// Every group, ordered by id, with all writes up to the first gap. This includes everything
    /// that was synced. Unloaded groups keep their flag, but include their snapshot. Rooms with
    /// a damaged snapshot are left out. The previous replica supplies those that this one lacks.
    pub groups: Vec<StoredGroup>,
    _lock: FolderLock,
}

impl Store {
    /// Reads a folder even if acknowledged writes may be missing, as after a power loss. Use it
    /// when no server of the cluster has complete data. Loads every group into memory.
    ///
    /// # Errors
    /// Returns [`StorageError::NotCreated`] if there is no store, [`StorageError::InUse`] if the
    /// folder is locked, [`StorageError::OtherLayout`] if it has an incompatible format,
    /// [`StorageError::Corrupt`] for corruption that a power loss cannot cause, and
    /// [`StorageError::System`] on an I/O error.
    pub fn salvage(folder: &Path) -> StorageResult<Salvage> {
        let lock = FolderLock::take(folder)?;
        let mut replicas = replicas(folder)?.into_iter();
        let latest = replicas.next();
        let (_, latest) = latest.ok_or_else(|| StorageError::NotCreated(folder.to_owned()))?;
        let mut former = replicas.filter_map(|(_, former)| read_left(&former).ok());
        let former = former.find(|(_, groups)| has_data(groups));
        let ((identity, groups), standing) = match (read_left(&latest), former) {
            (Ok((_, groups)), Some(former)) if !has_data(&groups) => {
                (former, Err(StorageError::MemoryLost(folder.to_owned())))
            }
            (Ok((identity, mut groups)), former) => {
                // A room whose majority has crashed never reaches the new replica.
                let former = former.into_iter().flat_map(|(_, groups)| groups);
                groups.extend(former);
                groups
                    .sort_by_key(|salvaged| (salvaged.group, salvaged.last().1 == LogIndex::ZERO));
                groups.dedup_by_key(|salvaged| salvaged.group);
                let trusted = read_trusted(&latest);
                (
                    (identity, groups),
                    trusted.map(|(_, _, last_stop, _)| last_stop),
                )
            }
            (Err(error), _) if error.needs_other_release() => return Err(error),
            (Err(error), Some(former)) => (former, Err(error)),
            (Err(error), None) => return Err(error),
        };
        Ok(Salvage {
            identity,
            standing,
            groups,
            _lock: lock,
        })
    }
}

impl Salvage {
    /// Whether the groups contain more than a new cluster's initial membership.
    #[must_use]
    pub fn has_data(&self) -> bool {
        has_data(&self.groups)
    }
}
