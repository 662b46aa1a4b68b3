//! Creates, recreates and opens stores.
//!
//! Each replica of the server has a folder of its own within that of the store. It is made under another name, so that it is complete or not
//! there.

use std::{collections::BTreeMap, fs, path::Path, sync::Arc};

use synced_protocol::{
    limits::MAX_FRAME_BYTES,
    store::{Durability, StoreWrite, StoredGroup, WriteId},
};

use crate::{
    disk::{self, FolderLock, delete, during, numbered_files, sync_folder},
    error::{StorageError, StorageResult},
    identity::StoreIdentity,
    log::{LOG, Log},
    mark::Mark,
    record::WRITE_BYTES_MAX,
    replicas::{has_data, read_left, read_trusted, replica_folder, replicas},
    store::{OpenedStore, Store},
};

/// The name of a replica's folder until it is complete.
const INCOMPLETE: &str = "incomplete";
/// How many entries of a survivor's log are written at once: its whole log may be longer than a write.
const ENTRIES_WRITTEN_MAX: usize = 1024;
const _: () = assert!(ENTRIES_WRITTEN_MAX * MAX_FRAME_BYTES < WRITE_BYTES_MAX / 2);

impl Store {
    /// Creates the folder of a server, with its parent folders. A server of a new cluster begins with [`StoredGroup::new`], others with what
    /// [`Store::salvage`] has found.
    ///
    /// # Errors
    /// [`StorageError::AlreadyCreated`], [`StorageError::InUse`], what the system says, and [`StorageError::Refused`] for entries that are no
    /// continuous log.
    pub fn create(
        folder: &Path,
        identity: &StoreIdentity,
        groups: &[StoredGroup],
    ) -> StorageResult<()> {
        during(fs::create_dir_all(folder), "create", folder)?;
        let lock = FolderLock::take(folder)?;
        if !replicas(folder)?.is_empty() {
            return Err(StorageError::AlreadyCreated(folder.to_owned()));
        }
        create_replica(folder, &lock, identity, groups)
    }

    /// Replaces the store by one for a new replica of the same server, and opens it. If the incarnation is not later than the previous one,
    /// the next one is used, as [`OpenedStore::identity`] says. The previous data is kept within the folder, for [`Store::salvage`], until
    /// the store is opened with data from other servers.
    ///
    /// # Errors
    /// [`StorageError::InUse`], or what the system says.
    pub fn recreate(
        folder: &Path,
        mut identity: StoreIdentity,
        groups: &[StoredGroup],
    ) -> StorageResult<OpenedStore> {
        during(fs::create_dir_all(folder), "create", folder)?;
        let lock = FolderLock::take(folder)?;
        let mut former = replicas(folder)?;
        if let Some((latest, _)) = former.first() {
            identity.incarnation = identity.incarnation.max(latest.saturating_add(1));
        }
        create_replica(folder, &lock, &identity, groups)?;
        let has_data =
            |replica: &Path| read_left(replica).is_ok_and(|(_, groups)| has_data(&groups));
        if let Some(kept) = former.iter().position(|(_, replica)| has_data(replica)) {
            former.remove(kept);
        }
        delete(former.iter().map(|(_, replica)| replica));
        open_locked(folder, lock)
    }

    /// Opens a store. It takes as much memory as the log and the snapshots in it.
    ///
    /// # Errors
    /// Every kind of [`StorageError`]; [`StorageError::needs_new_replica`] tells which of them [`Store::recreate`] answers.
    pub fn open(folder: &Path) -> StorageResult<OpenedStore> {
        open_locked(folder, FolderLock::take(folder)?)
    }
}

/// Marks the store as open, and goes on in a new segment, since the last one may be cut off.
fn open_locked(folder: &Path, lock: FolderLock) -> StorageResult<OpenedStore> {
    let mut replicas = replicas(folder)?.into_iter().map(|(_, replica)| replica);
    let replica = replicas.next();
    let replica = replica.ok_or_else(|| StorageError::NotCreated(folder.to_owned()))?;
    let (identity, mut mark, last_stop, log) = read_trusted(&replica)?;
    let last = log.last();
    let (states, groups) = log.into_groups(&replica)?;
    for (_, path) in numbered_files(&replica, LOG)? {
        during(disk::open(&path)?.sync_all(), "write", &path)?;
    }
    let mut log = Log::begin(&replica, states, last)?;
    log.sync()?;
    mark.begin_run(log.last())?;
    delete(log.obsolete_files(std::iter::empty())?);
    if has_data(&groups) {
        // It has everything from the other servers now.
        delete(replicas);
    }
    Ok(OpenedStore {
        store: Store::new(replica, identity.durability, log, mark, lock),
        identity,
        last_stop,
        groups,
    })
}

fn create_replica(
    folder: &Path,
    lock: &FolderLock,
    identity: &StoreIdentity,
    groups: &[StoredGroup],
) -> StorageResult<()> {
    let new = folder.join(INCOMPLETE);
    delete([&new]);
    during(fs::create_dir(&new), "create", &new)?;
    identity.write(&new)?;
    let (log, mark) = (Log::begin(&new, BTreeMap::new(), 0)?, Mark::create(&new)?);
    let mut store = Store::new(new.clone(), Durability::Memory, log, mark, lock.clone());
    for stored in groups {
        let write = |entries| StoreWrite {
            id: WriteId(0),
            group: stored.group,
            durability: Durability::Memory,
            snapshot: None,
            entries,
            hard_state: Some(stored.hard_state),
        };
        store.write(&StoreWrite {
            snapshot: Some(Arc::clone(&stored.snapshot)),
            ..write(Vec::new())
        })?;
        for entries in stored.entries.chunks(ENTRIES_WRITTEN_MAX) {
            store.write(&write(entries.to_vec()))?;
        }
    }
    store.close()?;
    let replica = replica_folder(folder, identity.incarnation);
    during(fs::rename(&new, &replica), "create", &replica)?;
    sync_folder(folder)
}
