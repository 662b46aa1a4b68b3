//! Creates, recreates and opens stores.
//!
//! Each of the server's replicas has its own subfolder in the store's folder. It is created under a
//! temporary name and then renamed, so it is either complete or absent.

use std::{collections::BTreeMap, fs, path::Path, sync::Arc};

use synced_protocol::{
    limits::MAX_FRAME_BYTES,
    store::{Durability, Lifecycle, StoreWrite, StoredGroup, WriteId},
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
/// The number of entries per write when a salvaged log is copied. The whole log may exceed the size
/// limit of one write.
const ENTRIES_WRITTEN_MAX: usize = 256;
const _: () = assert!(ENTRIES_WRITTEN_MAX * MAX_FRAME_BYTES < WRITE_BYTES_MAX / 2);

impl Store {
    /// Creates a server's folder and any missing parents. A server of a new cluster starts with
    /// [`StoredGroup::new`], and a recovered server with the result of [`Store::salvage`]. A group
    /// with `is_unloaded` must include its snapshot, and is stored as unloaded.
    ///
    /// # Errors
    /// Returns [`StorageError::AlreadyCreated`] if the folder contains a store,
    /// [`StorageError::InUse`] if it is locked, [`StorageError::OtherLayout`] if it has an
    /// incompatible format, [`StorageError::System`] on an I/O error, and [`StorageError::Refused`]
    /// if the entries are not a contiguous log.
    pub fn create(
        folder: &Path,
        identity: &StoreIdentity,
        groups: &[StoredGroup],
    ) -> StorageResult<()> {
        during(
            private_folder().recursive(true).create(folder),
            "create",
            folder,
        )?;
        let lock = FolderLock::take(folder)?;
        if !replicas(folder)?.is_empty() {
            return Err(StorageError::AlreadyCreated(folder.to_owned()));
        }
        create_replica(folder, &lock, 0, identity, groups)
    }

    /// Replaces the store with one for a new replica of the same server, and opens it. The
    /// previous data stays in the folder, for [`Store::salvage`], until the new store is opened
    /// with data of its own.
    ///
    /// # Errors
    /// Returns [`StorageError::InUse`] if the folder is locked, [`StorageError::OtherLayout`] if it
    /// has an incompatible format, and [`StorageError::System`] on an I/O error.
    pub fn recreate(
        folder: &Path,
        identity: &StoreIdentity,
        groups: &[StoredGroup],
    ) -> StorageResult<OpenedStore> {
        during(
            private_folder().recursive(true).create(folder),
            "create",
            folder,
        )?;
        let lock = FolderLock::take(folder)?;
        let mut former = replicas(folder)?;
        let serial = former
            .first()
            .map_or(0, |(latest, _)| latest.saturating_add(1));
        let mut identity = identity.clone();
        // The folder keeps earlier data, and its service has not gone back to an older format.
        for (_, replica) in &former {
            match StoreIdentity::read(replica) {
                Ok(earlier) => identity.format = identity.format.max(earlier.format),
                Err(error) if error.needs_other_release() => return Err(error),
                Err(_) => {}
            }
        }
        create_replica(folder, &lock, serial, &identity, groups)?;
        let has_data =
            |replica: &Path| read_left(replica).is_ok_and(|(_, groups)| has_data(&groups));
        if let Some(kept) = former.iter().position(|(_, replica)| has_data(replica)) {
            former.remove(kept);
        }
        delete(former.iter().map(|(_, replica)| replica));
        open_locked(folder, lock)
    }

    /// Opens a store. Loads the whole log into memory, and the snapshots of all groups that are not
    /// unloaded. A room whose snapshot cannot be read is returned as unloaded.
    ///
    /// # Errors
    /// Returns a [`StorageError`] if the store is missing, locked, incompatible, corrupt or may
    /// have lost writes, or on an I/O error. [`StorageError::needs_new_replica`] says whether
    /// [`Store::recreate`] can resolve it.
    pub fn open(folder: &Path) -> StorageResult<OpenedStore> {
        open_locked(folder, FolderLock::take(folder)?)
    }
}

/// Marks the store as open, and starts a new segment, because the last one may be truncated.
fn open_locked(folder: &Path, lock: FolderLock) -> StorageResult<OpenedStore> {
    let mut replicas = replicas(folder)?.into_iter().map(|(_, replica)| replica);
    let replica = replicas.next();
    let replica = replica.ok_or_else(|| StorageError::NotCreated(folder.to_owned()))?;
    let (identity, mut mark, last_stop, log) = read_trusted(&replica)?;
    let last = log.last();
    let groups = log.read_groups(&replica)?;
    for (_, path) in numbered_files(&replica, LOG)? {
        during(disk::open(&path)?.sync_all(), "write", &path)?;
    }
    let mut log = Log::begin(&replica, log.into_states(), last)?;
    log.sync()?;
    mark.begin_run(log.last())?;
    delete(log.take_obsolete());
    if has_data(&groups) {
        // The new replica has caught up with the other servers.
        delete(replicas);
    }
    Ok(OpenedStore {
        store: Store::new(replica, identity.clone(), log, mark, lock),
        identity,
        last_stop,
        groups,
    })
}

/// Only the owner may read a store, because it holds the hidden state of rooms. The store's folder
/// may exist already, so that of each replica is private too.
fn private_folder() -> fs::DirBuilder {
    #[cfg_attr(not(unix), expect(unused_mut, reason = "only Unix has modes"))]
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder
}

fn create_replica(
    folder: &Path,
    lock: &FolderLock,
    serial: u32,
    identity: &StoreIdentity,
    groups: &[StoredGroup],
) -> StorageResult<()> {
    let new = folder.join(INCOMPLETE);
    delete([&new]);
    during(private_folder().create(&new), "create", &new)?;
    identity.write(&new)?;
    let (log, mark) = (Log::begin(&new, BTreeMap::new(), 0)?, Mark::create(&new)?);
    // Closing syncs all writes at once.
    let unsynced = StoreIdentity {
        durability: Durability::Memory,
        ..identity.clone()
    };
    let mut store = Store::new(new.clone(), unsynced, log, mark, lock.clone());
    for stored in groups {
        let write = |entries| StoreWrite {
            id: WriteId(0),
            group: stored.group,
            format: identity.format,
            durability: Durability::Memory,
            snapshot: None,
            entries,
            hard_state: Some(stored.hard_state),
            lifecycle: None,
        };
        store.write(&StoreWrite {
            snapshot: Some(Arc::clone(&stored.snapshot)),
            lifecycle: stored.is_unloaded.then_some(Lifecycle::Unload),
            ..write(Vec::new())
        })?;
        for entries in stored.entries.chunks(ENTRIES_WRITTEN_MAX) {
            store.write(&write(entries.to_vec()))?;
        }
    }
    store.close()?;
    let replica = replica_folder(folder, serial);
    during(fs::rename(&new, &replica), "create", &replica)?;
    sync_folder(folder)
}
