//! The store: a server's Raft log, hard state and snapshots, in a folder.

mod open;
mod salvage;

use std::{path::PathBuf, sync::Arc};

use synced_protocol::{
    id::GroupId,
    store::{Durability, Lifecycle, LogSnapshot, StoreWrite, StoredGroup},
    versions::Format,
};

use crate::{
    background::{Background, BackgroundTasks, Compaction},
    disk::{FolderLock, delete, sync_folder},
    error::{StorageError, StorageResult},
    group_state::{Place, SnapshotRef},
    identity::StoreIdentity,
    log::Log,
    mark::Mark,
    snapshot_file,
};

pub use salvage::Salvage;

/// How often a store that is being closed looks for the snapshots that an erasure waits for.
const ERASURE_POLL: std::time::Duration = std::time::Duration::from_millis(1);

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
    /// The store, which is ready for writes.
    pub store: Store,
    /// The replica that the data belongs to.
    pub identity: StoreIdentity,
    /// How the last run ended.
    pub last_stop: LastStop,
    /// Every group, ordered by id.
    pub groups: Vec<StoredGroup>,
}

impl OpenedStore {
    /// Changes the durability of all later writes, also in later runs. Both directions are safe,
    /// because opening has synced everything that was written before.
    ///
    /// # Errors
    /// Returns [`StorageError::System`] on an I/O error.
    pub fn with_durability(mut self, durability: Durability) -> StorageResult<Self> {
        self.store.attempt(|store| {
            store.identity.durability = durability;
            store.identity.write(&store.folder)
        })?;
        self.identity.durability = durability;
        Ok(self)
    }
}

/// A server's data folder, locked for exclusive use by this process.
#[derive(Debug)]
pub struct Store {
    folder: PathBuf,
    identity: StoreIdentity,
    log: Log,
    mark: Mark,
    /// `None` while all work is done on the writing thread.
    background: Option<BackgroundTasks>,
    /// The reason, if a write has failed.
    failure: Option<String>,
    /// Whether an [erasure](Lifecycle::Erase) waits for snapshots.
    is_erasing: bool,
    lock: FolderLock,
}

impl Store {
    const fn new(
        folder: PathBuf,
        identity: StoreIdentity,
        log: Log,
        mark: Mark,
        lock: FolderLock,
    ) -> Self {
        Self {
            folder,
            identity,
            log,
            mark,
            background: None,
            failure: None,
            is_erasing: false,
            lock,
        }
    }

    /// The durability of all writes. An individual write may request more.
    #[must_use]
    pub const fn durability(&self) -> Durability {
        self.identity.durability
    }

    /// The format that the store has recorded. A write with a newer one waits for the disk.
    #[must_use]
    pub const fn format(&self) -> Format {
        self.identity.format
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
    /// is written, the store keeps the longer log. A [load](Lifecycle::Load) needs a
    /// [`Background`], which reports its result.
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
            if let Some(format) = writes.iter().map(|write| write.format).max()
                && format > store.format()
            {
                store.identity.format = format;
                store.identity.write(&store.folder)?;
            }
            store.use_written_snapshots()?;
            // A record has at most one snapshot, at its start, and one change of lifecycle, at its
            // end.
            for writes in
                writes.chunk_by(|write, next| write.lifecycle.is_none() && next.snapshot.is_none())
            {
                store.take_snapshot(&writes[0])?;
                store.append(writes)?;
                store.finish_lifecycle(&writes[writes.len() - 1])?;
            }
            store.finish_erasure()?;
            let asks_for_disk = |write: &StoreWrite| write.durability == Durability::Disk;
            store.acknowledge(if writes.iter().any(asks_for_disk) {
                Durability::Disk
            } else {
                store.identity.durability
            })
        })
    }

    /// Whether an [erasure](Lifecycle::Erase) is unfinished. It continues with the next batch,
    /// which may be empty, and can make that slow.
    #[must_use]
    pub const fn is_erasing(&self) -> bool {
        self.is_erasing
    }

    /// Whether a snapshot needs its own file. The snapshot of a new room does not, so that creating
    /// a room does not wait for the disk.
    #[must_use]
    pub const fn needs_file(snapshot: &LogSnapshot) -> bool {
        !snapshot.parts.is_empty() || !snapshot.members.addresses.is_empty()
    }

    /// Closes the store cleanly. All data is synced, and the next start accepts it even after a
    /// power loss.
    ///
    /// # Errors
    /// Same as [`Store::write`].
    pub fn close(mut self) -> StorageResult<()> {
        self.attempt(|store| {
            while store.is_erasing {
                std::thread::sleep(ERASURE_POLL);
                store.use_written_snapshots()?;
                store.finish_erasure()?;
            }
            if let Some(background) = store.background.take() {
                let written = background.end().map_err(|reason| store.failed(reason))?;
                for (compaction, is_wanted) in written {
                    store.shorten_log(&compaction, is_wanted)?;
                }
                store.append(&[])?;
            }
            store.acknowledge(Durability::Disk)?;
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
    fn acknowledge(&mut self, durability: Durability) -> StorageResult<()> {
        if durability == Durability::Disk {
            self.log.sync()?;
        }
        self.mark.acknowledge(self.log.last())
    }

    /// Writes or queues a write's snapshot.
    fn take_snapshot(&mut self, write: &StoreWrite) -> StorageResult<()> {
        let Some(snapshot) = &write.snapshot else {
            return Ok(());
        };
        // The next record's number is a unique file number: no other snapshot is written before
        // that record.
        let (group, file) = (write.group, self.log.last() + 1);
        let (needs_file, compacts) = (Self::needs_file(snapshot), self.compacts(group, snapshot));
        if let Some(background) = &mut self.background {
            if needs_file && compacts {
                background.write(Compaction {
                    group,
                    file,
                    snapshot: Arc::clone(snapshot),
                });
                return Ok(());
            }
            background.cancel(group);
        }
        let place = if needs_file {
            snapshot_file::write(&self.folder, file, snapshot, || Ok(()))?;
            sync_folder(&self.folder)?;
            Place::File(file)
        } else {
            Place::Inline(Box::new(snapshot.members.clone()))
        };
        self.log
            .take_snapshot(group, SnapshotRef::new(snapshot, place))
    }

    /// Whether a snapshot only compacts its group's log.
    fn compacts(&self, group: GroupId, snapshot: &LogSnapshot) -> bool {
        self.log
            .group(group)
            .is_some_and(|state| state.has_last_of(snapshot.index, snapshot.term))
    }

    fn use_written_snapshots(&mut self) -> StorageResult<()> {
        while let Some(background) = &mut self.background {
            let written = background.next_written();
            let Some((compaction, is_wanted)) = written.map_err(|reason| self.failed(reason))?
            else {
                break;
            };
            self.shorten_log(&compaction, is_wanted)?;
        }
        Ok(())
    }

    /// Applies a written snapshot, unless its group has since been removed or has another history.
    fn shorten_log(&mut self, written: &Compaction, is_wanted: bool) -> StorageResult<()> {
        if is_wanted && self.compacts(written.group, &written.snapshot) {
            let snapshot = SnapshotRef::new(&written.snapshot, Place::File(written.file));
            return self.log.take_snapshot(written.group, snapshot);
        }
        self.log.discard_snapshot(Some(written.file));
        Ok(())
    }

    /// Appends one record, and then deletes the files that it makes obsolete.
    fn append(&mut self, writes: &[StoreWrite]) -> StorageResult<()> {
        if self.log.wants_segment(writes) {
            self.begin_segment(writes)?;
        } else {
            self.log.append(writes)?;
        }
        self.delete_obsolete()
    }

    fn begin_segment(&mut self, writes: &[StoreWrite]) -> StorageResult<()> {
        if self.identity.durability == Durability::Disk {
            // After a power loss, a segment must not exist without the end of the previous one.
            self.log.sync()?;
        }
        self.log.begin_segment(writes)?;
        if let Some(background) = &self.background {
            background.switch(self.log.file());
        }
        Ok(())
    }

    fn finish_erasure(&mut self) -> StorageResult<()> {
        let is_writing = (self.background.as_ref()).is_some_and(BackgroundTasks::is_writing);
        if !self.is_erasing || is_writing {
            return Ok(());
        }
        self.is_erasing = false;
        self.begin_segment(&[])?;
        self.log.leave_earlier_segments()?;
        self.delete_obsolete()
    }

    fn delete_obsolete(&mut self) -> StorageResult<()> {
        let obsolete = self.log.take_obsolete();
        match &self.background {
            _ if obsolete.is_empty() => {}
            Some(background) => background.delete(obsolete),
            None => {
                self.log.sync()?;
                delete(obsolete);
            }
        }
        Ok(())
    }

    /// Does the part of a change of lifecycle that concerns the background thread.
    fn finish_lifecycle(&mut self, write: &StoreWrite) -> StorageResult<()> {
        let group = write.group;
        match (write.lifecycle, &mut self.background, self.log.group(group)) {
            (Some(Lifecycle::Erase), ..) => self.is_erasing = true,
            (Some(Lifecycle::Remove), Some(background), _) => background.cancel(group),
            (Some(Lifecycle::Load), Some(background), Some(state)) => background.load(group, state),
            (Some(Lifecycle::Load), ..) => {
                let what = format!("{group} cannot be loaded without a background thread");
                return Err(StorageError::Refused { what });
            }
            _ => {}
        }
        Ok(())
    }
}
