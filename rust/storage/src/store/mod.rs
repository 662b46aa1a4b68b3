//! The store: a server's Raft log, hard state and snapshots, in a folder.

mod open;
mod salvage;

use std::{path::PathBuf, sync::Arc};

use synced_protocol::{
    id::GroupId,
    store::{Durability, StoreWrite, StoredGroup},
};

use crate::{
    background::{Background, BackgroundTasks},
    disk::{FolderLock, delete},
    error::{StorageError, StorageResult},
    group_state::SnapshotRef,
    identity::StoreIdentity,
    log::Log,
    mark::Mark,
    snapshot_file,
};

pub use salvage::Salvage;

/// How the last run ended, where its data can be trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LastStop {
    /// By [`Store::close`]; or there was none.
    Orderly,
    /// The process was killed, and the machine stayed up.
    Killed,
    /// The machine went down, and every acknowledged write was on the disk.
    PowerLost,
}

/// An open store, and what was found in it.
#[derive(Debug)]
pub struct OpenedStore {
    /// The store.
    pub store: Store,
    /// Whose data it is.
    pub identity: StoreIdentity,
    /// How the last run ended.
    pub last_stop: LastStop,
    /// Every group, by its id.
    pub groups: Vec<StoredGroup>,
}

/// A server's folder, in use by this process alone.
#[derive(Debug)]
pub struct Store {
    folder: PathBuf,
    durability: Durability,
    log: Log,
    mark: Mark,
    /// `None` while everything is done in the writing thread.
    background: Option<BackgroundTasks>,
    /// Why a write failed.
    failure: Option<String>,
    lock: FolderLock,
}

impl Store {
    const fn new(
        folder: PathBuf,
        durability: Durability,
        log: Log,
        mark: Mark,
        lock: FolderLock,
    ) -> Self {
        Self {
            folder,
            durability,
            log,
            mark,
            background: None,
            failure: None,
            lock,
        }
    }

    /// When it acknowledges writes, as given when it was created. A single write may ask for more.
    #[must_use]
    pub const fn durability(&self) -> Durability {
        self.durability
    }

    /// Takes over what no write should wait for, in a thread of its own that must run then: closing the store waits for it. Without it
    /// every write does all that it causes, and the disk may get what is in memory only when the store is closed.
    pub fn background(&mut self) -> Background {
        let (folder, lock) = (self.folder.clone(), self.lock.clone());
        let (tasks, background) = BackgroundTasks::new(folder, self.log.file(), lock);
        self.background = Some(tasks);
        background
    }

    /// Writes all of this or nothing. On return the system has it; the disk too if the write or the store's durability asks for that. A
    /// group's first write has a snapshot.
    ///
    /// A snapshot that only shortens the log is left to [`Background`], if that runs. Until it is done, the store has the longer log.
    ///
    /// # Errors
    /// What the system says, or [`StorageError::Refused`]. After any error the store has failed, until it is opened again.
    pub fn write(&mut self, write: &StoreWrite) -> StorageResult<()> {
        self.write_all(std::slice::from_ref(write))
    }

    /// Writes a batch. Each write is atomic, and none counts without those before it. If one asks for the disk, all are on it on return.
    ///
    /// # Errors
    /// As [`Store::write`].
    pub fn write_all(&mut self, writes: &[StoreWrite]) -> StorageResult<()> {
        self.attempt(|store| {
            store.use_written_snapshot()?;
            for writes in writes.chunk_by(|_, next| next.snapshot.is_none()) {
                if store.take_snapshot(&writes[0])? {
                    store.begin_segment(writes)?;
                } else {
                    store.log.append(writes)?;
                }
            }
            let asks_for_disk = |write: &StoreWrite| write.durability == Durability::Disk;
            store.acknowledge(writes.iter().any(asks_for_disk))
        })
    }

    /// Removes a group with all that it has.
    ///
    /// # Errors
    /// As [`Store::write`].
    pub fn remove(&mut self, group: GroupId) -> StorageResult<()> {
        self.attempt(|store| {
            store.log.remove(group);
            store.begin_segment(&[])?;
            store.acknowledge(false)
        })
    }

    /// Closes the store in an orderly way: everything is on the disk, and the next start accepts it even after a power loss.
    ///
    /// # Errors
    /// As [`Store::write`].
    pub fn close(mut self) -> StorageResult<()> {
        self.attempt(|store| {
            if let Some(background) = store.background.take() {
                let written = background.end().map_err(|reason| store.failed(reason))?;
                store.shorten_logs(&written)?;
            }
            store.acknowledge(true)?;
            store.mark.end_run()
        })
    }

    /// Does nothing after an error.
    fn attempt(&mut self, act: impl FnOnce(&mut Self) -> StorageResult<()>) -> StorageResult<()> {
        if let Some(reason) = &self.failure {
            return Err(self.failed(reason.clone()));
        }
        let done = act(self);
        done.inspect_err(|error| self.failure = Some(error.to_string()))
    }

    fn failed(&self, reason: String) -> StorageError {
        StorageError::Failed {
            folder: self.folder.clone(),
            reason,
        }
    }

    /// The mark comes last: after a power loss it must not count what the disk never got.
    fn acknowledge(&mut self, asks_for_disk: bool) -> StorageResult<()> {
        if asks_for_disk || self.durability == Durability::Disk {
            self.log.sync()?;
        }
        self.mark.acknowledge(self.log.last())
    }

    /// Writes a write's snapshot, or has it written. Returns whether there is one that counts from now on.
    fn take_snapshot(&mut self, write: &StoreWrite) -> StorageResult<bool> {
        let Some(snapshot) = &write.snapshot else {
            return Ok(false);
        };
        // No other snapshot is written before the next record.
        let new = SnapshotRef::new(write.group, self.log.last() + 1, snapshot);
        if let Some(background) = &mut self.background
            && self.log.has_last_of(new)
        {
            background.write(new, Arc::clone(snapshot));
            return Ok(false);
        }
        snapshot_file::write(&self.folder, new.file, snapshot, || Ok(()))?;
        self.log.take_snapshot(new)?;
        Ok(true)
    }

    fn use_written_snapshot(&mut self) -> StorageResult<()> {
        let background = self.background.as_mut();
        let written = background.map_or(Ok(None), BackgroundTasks::next_written);
        let written = written.map_err(|reason| self.failed(reason))?;
        self.shorten_logs(written.as_slice())
    }

    /// Uses snapshots, except those of groups that were removed meanwhile or have got another history.
    fn shorten_logs(&mut self, written: &[SnapshotRef]) -> StorageResult<()> {
        let mut is_shorter = false;
        for new in written {
            if self.log.has_last_of(*new) {
                self.log.take_snapshot(*new)?;
                is_shorter = true;
            }
        }
        if is_shorter {
            self.begin_segment(&[])?;
        }
        Ok(())
    }

    /// Goes on in a new segment, which begins with these writes, and deletes what is obsolete then.
    fn begin_segment(&mut self, writes: &[StoreWrite]) -> StorageResult<()> {
        if self.durability == Durability::Disk {
            // After a power loss, no segment may be there without the end of the one before it.
            self.log.sync()?;
        }
        self.log.begin_segment(writes)?;
        let Some(background) = &self.background else {
            self.log.sync()?;
            delete(self.log.obsolete_files(std::iter::empty())?);
            return Ok(());
        };
        let obsolete = self.log.obsolete_files(background.pending())?;
        background.switch(self.log.file(), obsolete);
        Ok(())
    }
}
