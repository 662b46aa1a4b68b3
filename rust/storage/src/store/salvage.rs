//! Reads what is left in a folder whose server must not continue with it.

use std::path::Path;

use synced_protocol::store::StoredGroup;

use crate::{
    disk::FolderLock,
    error::{StorageError, StorageResult},
    identity::StoreIdentity,
    replicas::{has_data, read_left, read_trusted, replicas},
    store::{LastStop, Store},
};

/// What was found in a folder, whether or not its server may continue as the same replica. The folder stays in use for as long as this
/// lives.
#[derive(Debug)]
pub struct Salvage {
    /// Whose data it is.
    pub identity: StoreIdentity,
    /// The latest incarnation of the server that the folder knows of.
    pub incarnation_max: u32,
    /// How the last run ended, if [`Store::open`] would accept the data; else why it would not.
    pub standing: StorageResult<LastStop>,
    /// Every group, by its id: all writes up to the first gap. That includes at least everything that was synced.
    pub groups: Vec<StoredGroup>,
    _lock: FolderLock,
}

impl Store {
    /// Reads what a folder holds, even if acknowledged writes may be missing, as after a power loss: for when no server of the cluster has
    /// more. It takes as much memory as [`Store::open`].
    ///
    /// # Errors
    /// [`StorageError::NotCreated`], [`StorageError::InUse`], damage that no power loss causes, or what the system says.
    pub fn salvage(folder: &Path) -> StorageResult<Salvage> {
        let lock = FolderLock::take(folder)?;
        let mut replicas = replicas(folder)?.into_iter();
        let latest = replicas.next();
        let (incarnation_max, latest) =
            latest.ok_or_else(|| StorageError::NotCreated(folder.to_owned()))?;
        let mut former = replicas.filter_map(|(_, former)| read_left(&former).ok());
        let former = former.find(|(_, groups)| has_data(groups));
        let ((identity, groups), standing) = match (read_left(&latest), former) {
            (Ok((_, groups)), Some(former)) if !has_data(&groups) => {
                (former, Err(StorageError::MemoryLost(folder.to_owned())))
            }
            (Ok(found), _) => {
                let trusted = read_trusted(&latest);
                (found, trusted.map(|(_, _, last_stop, _)| last_stop))
            }
            (Err(error), Some(former)) => (former, Err(error)),
            (Err(error), None) => return Err(error),
        };
        Ok(Salvage {
            identity,
            incarnation_max,
            standing,
            groups,
            _lock: lock,
        })
    }
}

impl Salvage {
    /// Whether there is more than the members of a new cluster.
    #[must_use]
    pub fn has_data(&self) -> bool {
        has_data(&self.groups)
    }
}
