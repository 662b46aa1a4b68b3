//! Slow file operations, on a dedicated thread.

use std::{
    collections::{BTreeMap, VecDeque, btree_map::Entry},
    path::PathBuf,
    sync::{
        Arc,
        mpsc::{self, Receiver, RecvTimeoutError, Sender, TryRecvError},
    },
    time::{Duration, Instant},
};

use synced_protocol::{
    id::GroupId,
    store::{LogSnapshot, StoredGroup},
};

use crate::{
    disk::{FolderLock, delete, sync_folder},
    error::{StorageError, StorageResult},
    group_state::{GroupState, SnapshotRef},
    log_file::LogFile,
    snapshot_file::{self, read_snapshot},
};

/// The interval at which the log is synced if writes do not wait for the disk. It bounds the data
/// lost if all machines go down at once.
const SYNC_INTERVAL: Duration = Duration::from_millis(100);

/// Performs the slow work of a [`Store`](crate::Store), so that writes do not wait for it: writes
/// most snapshots, loads groups, syncs the log and deletes obsolete files. The folder stays locked
/// while this value exists.
#[derive(Debug)]
pub struct Background {
    folder: PathBuf,
    log: Arc<LogFile>,
    tasks: Receiver<Task>,
    /// The snapshots to write. All other tasks overtake them.
    queue: VecDeque<Compaction>,
    /// The snapshots that are written, and are reported after one sync of the folder.
    unreported: Vec<Compaction>,
    /// The files to delete after the next sync of the log.
    obsolete: Vec<PathBuf>,
    next_sync: Instant,
    written: Sender<Result<Compaction, String>>,
    _lock: FolderLock,
}

/// A snapshot that only compacts a group's log, and the number of its file.
#[derive(Debug, Clone)]
pub(crate) struct Compaction {
    pub(crate) group: GroupId,
    pub(crate) file: u64,
    pub(crate) snapshot: Arc<LogSnapshot>,
}

#[derive(Debug)]
enum Task {
    Write(Compaction),
    /// Reports a group, with this snapshot if it is still in memory.
    Load(GroupId, Box<GroupState>, Option<Arc<LogSnapshot>>),
    /// The log continues in this file.
    Switch(Arc<LogFile>),
    /// These files can be deleted once the log is synced.
    Delete(Vec<PathBuf>),
}

type OnLoaded<'a> = &'a dyn Fn(GroupId, Result<StoredGroup, String>);

impl Background {
    /// Runs until the store is closed or dropped. Calls `loaded` with the result of each
    /// [load](synced_protocol::store::Lifecycle::Load).
    ///
    /// # Errors
    /// Returns [`System`](crate::StorageError::System) if a file cannot be written. No data is
    /// lost, but the store accepts no more writes.
    pub fn run(
        mut self,
        loaded: impl Fn(GroupId, Result<StoredGroup, String>),
    ) -> StorageResult<()> {
        let ended = self.work(&loaded);
        if let Err(error) = &ended {
            // Fails only if the store has been dropped.
            let _ = self.written.send(Err(error.to_string()));
        }
        ended
    }

    /// Does all work that is waiting, and returns. Like [`run`](Self::run), it calls `loaded`.
    ///
    /// # Errors
    /// See [`run`](Self::run).
    pub fn catch_up(&mut self, loaded: OnLoaded<'_>) -> StorageResult<()> {
        loop {
            self.attend(loaded)?;
            let Some(next) = self.queue.pop_front() else {
                return self.report_written();
            };
            let folder = self.folder.clone();
            snapshot_file::write(&folder, next.file, &next.snapshot, || self.attend(loaded))?;
            self.unreported.push(next);
        }
    }

    fn work(&mut self, loaded: OnLoaded<'_>) -> StorageResult<()> {
        loop {
            self.catch_up(loaded)?;
            match self
                .tasks
                .recv_timeout(self.next_sync.saturating_duration_since(Instant::now()))
            {
                Ok(task) => self.accept(task, loaded)?,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return self.sync(),
            }
        }
    }

    /// Does the work that must not wait for snapshots.
    fn attend(&mut self, loaded: OnLoaded<'_>) -> StorageResult<()> {
        loop {
            if Instant::now() >= self.next_sync {
                self.sync()?;
            }
            let Ok(task) = self.tasks.try_recv() else {
                return Ok(());
            };
            self.accept(task, loaded)?;
        }
    }

    fn accept(&mut self, task: Task, loaded: OnLoaded<'_>) -> StorageResult<()> {
        match task {
            Task::Write(compaction) => self.queue.push_back(compaction),
            Task::Load(group, state, snapshot) => {
                let snapshot = snapshot.map_or_else(|| self.read(state.snapshot()), Ok);
                loaded(
                    group,
                    snapshot.map(|snapshot| state.stored(group, snapshot)),
                );
            }
            Task::Switch(log) => {
                self.log.sync()?;
                self.log = log;
            }
            Task::Delete(obsolete) => self.obsolete.extend(obsolete),
        }
        Ok(())
    }

    fn read(&self, snapshot: &SnapshotRef) -> Result<Arc<LogSnapshot>, String> {
        read_snapshot(&self.folder, snapshot)
            .map(Arc::new)
            .map_err(|error| match error {
                // The usual advice, to delete the whole folder, does not apply to one room.
                StorageError::Corrupt { file, what } => {
                    format!("{} is damaged: {what}", file.display())
                }
                other => other.to_string(),
            })
    }

    fn sync(&mut self) -> StorageResult<()> {
        self.log.sync()?;
        self.report_written()?;
        delete(self.obsolete.drain(..));
        self.next_sync = Instant::now() + SYNC_INTERVAL;
        Ok(())
    }

    fn report_written(&mut self) -> StorageResult<()> {
        if !self.unreported.is_empty() {
            sync_folder(&self.folder)?;
        }
        for compaction in self.unreported.drain(..) {
            let _ = self.written.send(Ok(compaction));
        }
        Ok(())
    }
}

/// The store's handle to the background thread.
#[derive(Debug)]
pub(crate) struct BackgroundTasks {
    tasks: Sender<Task>,
    written: Receiver<Result<Compaction, String>>,
    /// For each group, the snapshot being written, and the one queued after it.
    pending: BTreeMap<GroupId, (Compaction, Option<Compaction>)>,
}

impl BackgroundTasks {
    pub(crate) fn new(folder: PathBuf, log: Arc<LogFile>, lock: FolderLock) -> (Self, Background) {
        let ((tasks, received), (sender, written)) = (mpsc::channel(), mpsc::channel());
        let pending = BTreeMap::new();
        let background = Background {
            folder,
            log,
            tasks: received,
            queue: VecDeque::new(),
            unreported: Vec::new(),
            obsolete: Vec::new(),
            next_sync: Instant::now(),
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

    /// Queues a snapshot. While one of the group's snapshots is being written, only the latest is
    /// kept in the queue.
    pub(crate) fn write(&mut self, new: Compaction) {
        match self.pending.entry(new.group) {
            Entry::Occupied(mut pending) => pending.get_mut().1 = Some(new),
            Entry::Vacant(pending) => {
                pending.insert((new.clone(), None));
                self.send(Task::Write(new));
            }
        }
    }

    /// Whether a snapshot has yet to be written, or to be reported.
    pub(crate) fn is_writing(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Forgets a group's pending snapshots, because its history was replaced or removed.
    pub(crate) fn cancel(&mut self, group: GroupId) {
        self.pending.remove(&group);
    }

    /// Asks the thread to report a group with its latest snapshot.
    pub(crate) fn load(&self, group: GroupId, state: &GroupState) {
        let pending = self.pending.get(&group);
        let latest =
            pending.map(|(current, next)| Arc::clone(&next.as_ref().unwrap_or(current).snapshot));
        self.send(Task::Load(group, Box::new(state.clone()), latest));
    }

    pub(crate) fn switch(&self, log: Arc<LogFile>) {
        self.send(Task::Switch(log));
    }

    pub(crate) fn delete(&self, obsolete: Vec<PathBuf>) {
        self.send(Task::Delete(obsolete));
    }

    fn send(&self, task: Task) {
        // Fails only if the thread has exited, which the next write detects.
        let _ = self.tasks.send(task);
    }

    /// The next snapshot that has been written to disk, if any, and whether it is still wanted. The
    /// error is the reason why the thread exited.
    pub(crate) fn next_written(&mut self) -> Result<Option<(Compaction, bool)>, String> {
        let written = match self.written.try_recv() {
            Ok(written) => written?,
            Err(TryRecvError::Empty) => return Ok(None),
            Err(TryRecvError::Disconnected) => {
                return Err("the background thread has exited".into());
            }
        };
        let is_wanted = is_pending(&self.pending, &written);
        if is_wanted && let Some((_, Some(next))) = self.pending.remove(&written.group) {
            self.write(next);
        }
        Ok(Some((written, is_wanted)))
    }

    /// Waits for all tasks to finish, and returns the snapshots that were written, like
    /// [`Self::next_written`].
    pub(crate) fn end(self) -> Result<Vec<(Compaction, bool)>, String> {
        drop(self.tasks);
        let judge = |written| {
            let is_wanted = is_pending(&self.pending, &written);
            (written, is_wanted)
        };
        self.written
            .into_iter()
            .map(|written| written.map(judge))
            .collect()
    }
}

fn is_pending(
    pending: &BTreeMap<GroupId, (Compaction, Option<Compaction>)>,
    written: &Compaction,
) -> bool {
    pending
        .get(&written.group)
        .is_some_and(|(current, _)| current.file == written.file)
}
