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

/// How the last run ended, for a store whose data can be trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LastStop {
    /// The store was closed by [`Store::close`], or has never been opened.
    Orderly,
    /// The process was killed, but the machine stayed up.
    Killed,
    /// The machine went down, but every acknowledged write was on disk.
    PowerLost,
}

/// An open store and its contents.
#[derive(Debug)]
pub struct OpenedStore {
    /// The store.
    pub store: Store,
    /// The replica that the data belongs to.
    pub identity: StoreIdentity,
    /// How the last run ended.
    pub last_stop: LastStop,
    /// Every group, ordered by id.
    pub groups: Vec<StoredGroup>,
}

/// A server's data folder, locked for exclusive use by this process.
#[derive(Debug)]
pub struct Store {
    folder: PathBuf,
    durability: Durability,
    log: Log,
    mark: Mark,
    /// `None` while all work is done on the writing thread.
    background: Option<BackgroundTasks>,
    /// The reason, if a write has failed.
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

    /// The durability that the store was created with. An individual write may request more.
    #[must_use]
    pub const fn durability(&self) -> Durability {
        self.durability
    }

    /// Moves slow work to the returned [`Background`], which the caller must run on another thread:
    /// closing the store waits for it. Without one, each write does all of its own work, and
    /// buffered data may not reach the disk until the store is closed.
    pub fn background(&mut self) -> Background {
        let (folder, lock) = (self.folder.clone(), self.lock.clone());
        let (tasks, background) = BackgroundTasks::new(folder, self.log.file(), lock);
        self.background = Some(tasks);
        background
    }

    /// Writes atomically. On return, the data has been passed to the operating system. It is also
    /// on disk if the write or the store requests disk durability. A group's first write must
    /// contain a snapshot.
    ///
    /// A snapshot that only compacts the log is handed to [`Background`], if there is one. Until it
    /// is written, the store keeps the longer log.
    ///
    /// # Errors
    /// Returns [`StorageError::System`] on an I/O error, and [`StorageError::Refused`] if the write
    /// is too large or does not continue the log. After any error, all calls return
    /// [`StorageError::Failed`] until the store is reopened.
    pub fn write(&mut self, write: &StoreWrite) -> StorageResult<()> {
        self.write_all(std::slice::from_ref(write))
    }

    /// Writes a batch. Each write is atomic, and takes effect only if all earlier writes do. If any
    /// write requests disk durability, all are on disk on return.
    ///
    /// # Errors
    /// Same as [`Store::write`].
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

    /// Removes a group and all of its data.
    ///
    /// # Errors
    /// Same as [`Store::write`].
    pub fn remove(&mut self, group: GroupId) -> StorageResult<()> {
        self.attempt(|store| {
            store.log.remove(group);
            store.begin_segment(&[])?;
            store.acknowledge(false)
        })
    }

    /// Closes the store cleanly. All data is synced, and the next start accepts it even after a
    /// power loss.
    ///
    /// # Errors
    /// Same as [`Store::write`].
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

    /// Runs `act` unless an earlier operation has failed, and remembers a failure.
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

    /// Updates the mark last, so that after a power loss it never covers records that did not reach
    /// the disk.
    fn acknowledge(&mut self, asks_for_disk: bool) -> StorageResult<()> {
        if asks_for_disk || self.durability == Durability::Disk {
            self.log.sync()?;
        }
        self.mark.acknowledge(self.log.last())
    }

    /// Writes or queues a write's snapshot. Returns whether a snapshot takes effect immediately.
    fn take_snapshot(&mut self, write: &StoreWrite) -> StorageResult<bool> {
        let Some(snapshot) = &write.snapshot else {
            return Ok(false);
        };
        // The next record's number is a unique file number: no other snapshot is written before
        // that record.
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

    /// Applies written snapshots, except for groups that have since been removed or whose history
    /// has changed.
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

    /// Starts a new segment with these writes, and then deletes obsolete files.
    fn begin_segment(&mut self, writes: &[StoreWrite]) -> StorageResult<()> {
        if self.durability == Durability::Disk {
            // After a power loss, a segment must not exist without the end of the previous one.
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
