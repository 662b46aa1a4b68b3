//! Slow file operations, on a dedicated thread.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    path::PathBuf,
    sync::{
        Arc,
        mpsc::{self, Receiver, RecvTimeoutError, Sender, TryRecvError},
    },
    time::Duration,
};

use synced_protocol::{id::GroupId, store::LogSnapshot};

use crate::{
    disk::{FolderLock, delete},
    error::StorageResult,
    group_state::SnapshotRef,
    log_file::LogFile,
    snapshot_file,
};

/// The interval at which the log is synced if writes do not wait for the disk. It bounds the data
/// lost if all machines go down at once.
const SYNC_INTERVAL: Duration = Duration::from_millis(100);

/// Performs the slow work of a [`Store`](crate::Store), so that writes do not wait for it: writes
/// most snapshots, syncs the log and deletes obsolete files. The folder stays locked while this
/// value exists.
#[derive(Debug)]
pub struct Background {
    folder: PathBuf,
    log: Arc<LogFile>,
    tasks: Receiver<Task>,
    written: Sender<Result<SnapshotRef, String>>,
    _lock: FolderLock,
}

#[derive(Debug)]
enum Task {
    Write(SnapshotRef, Arc<LogSnapshot>),
    /// The log continues in this file. Once it is synced, the listed files can be deleted.
    Switch(Arc<LogFile>, Vec<PathBuf>),
}

impl Background {
    /// Runs until the store is closed or dropped.
    ///
    /// # Errors
    /// Returns [`System`](crate::StorageError::System) if a file operation fails. No data is lost,
    /// but the store accepts no more writes.
    pub fn run(mut self) -> StorageResult<()> {
        let ended = self.work();
        if let Err(error) = &ended {
            // Fails only if the store has been dropped.
            let _ = self.written.send(Err(error.to_string()));
        }
        ended
    }

    fn work(&mut self) -> StorageResult<()> {
        loop {
            match self.tasks.recv_timeout(SYNC_INTERVAL) {
                Ok(Task::Write(new, snapshot)) => {
                    let sync_log = || self.log.sync();
                    snapshot_file::write(&self.folder, new.file, &snapshot, sync_log)?;
                    let _ = self.written.send(Ok(new));
                }
                Ok(Task::Switch(log, obsolete)) => {
                    self.log.sync()?;
                    log.sync()?;
                    self.log = log;
                    delete(obsolete);
                }
                Err(RecvTimeoutError::Timeout) => self.log.sync()?,
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
        }
    }
}

/// A snapshot that is queued until the previous one is on disk.
type WaitingSnapshot = Option<(SnapshotRef, Arc<LogSnapshot>)>;

/// The store's handle to the background thread.
#[derive(Debug)]
pub(crate) struct BackgroundTasks {
    tasks: Sender<Task>,
    written: Receiver<Result<SnapshotRef, String>>,
    /// For each group, the file number of the snapshot being written, and the snapshot queued after
    /// it.
    pending: BTreeMap<GroupId, (u64, WaitingSnapshot)>,
}

impl BackgroundTasks {
    pub(crate) fn new(folder: PathBuf, log: Arc<LogFile>, lock: FolderLock) -> (Self, Background) {
        let ((tasks, received), (sender, written)) = (mpsc::channel(), mpsc::channel());
        let pending = BTreeMap::new();
        let background = Background {
            folder,
            log,
            tasks: received,
            written: sender,
            _lock: lock,
        };
        (
            Self {
                tasks,
                written,
                pending,
            },
            background,
        )
    }

    /// Queues a snapshot that only compacts the log. While one of the group's snapshots is being
    /// written, only the latest is kept in the queue.
    pub(crate) fn write(&mut self, new: SnapshotRef, snapshot: Arc<LogSnapshot>) {
        match self.pending.entry(new.group) {
            Entry::Occupied(mut pending) => pending.get_mut().1 = Some((new, snapshot)),
            Entry::Vacant(pending) => {
                pending.insert((new.file, None));
                self.send(Task::Write(new, snapshot));
            }
        }
    }

    /// The file numbers of the snapshots being written.
    pub(crate) fn pending(&self) -> impl Iterator<Item = u64> {
        self.pending.values().map(|(file, _)| *file)
    }

    /// Asks the thread to switch to a new log file, sync it, and then delete the obsolete files.
    pub(crate) fn switch(&self, log: Arc<LogFile>, obsolete: Vec<PathBuf>) {
        self.send(Task::Switch(log, obsolete));
    }

    fn send(&self, task: Task) {
        // Fails only if the thread has exited, which the next write detects.
        let _ = self.tasks.send(task);
    }

    /// The next snapshot that has been written to disk, if any. The error is the reason why the
    /// thread exited.
    pub(crate) fn next_written(&mut self) -> Result<Option<SnapshotRef>, String> {
        let written = match self.written.try_recv() {
            Ok(written) => written?,
            Err(TryRecvError::Empty) => return Ok(None),
            Err(TryRecvError::Disconnected) => {
                return Err("the background thread has exited".into());
            }
        };
        if let Some((_, Some((next, snapshot)))) = self.pending.remove(&written.group) {
            self.write(next, snapshot);
        }
        Ok(Some(written))
    }

    /// Waits for all tasks to finish, and returns the snapshots that were written.
    pub(crate) fn end(self) -> Result<Vec<SnapshotRef>, String> {
        drop(self.tasks);
        self.written.into_iter().collect()
    }
}
