//! A thread that performs slow writes in batches.

use std::{
    io,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicUsize, Ordering},
        mpsc::{self, Receiver, RecvTimeoutError, Sender},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use synced_protocol::store::StoreWrite;
use synced_storage::Store;

use super::report::WriteReport;

/// The maximum number of writes in one batch.
const BATCH_WRITES_MAX: usize = 4096;
/// A disk that falls more than this many bytes behind counts as failed.
pub(super) const WAITING_BYTES_MAX: usize = 64 * 1024 * 1024;
/// How often a store without writes continues an erasure.
const ERASURE_INTERVAL: Duration = Duration::from_millis(20);
/// The bytes charged for each write in addition to its content.
const WRITE_OVERHEAD_BYTES: usize = 256;

#[derive(Debug)]
pub(super) struct WriteQueue {
    queue: Sender<StoreWrite>,
    shared: Arc<SharedStore>,
    thread: JoinHandle<()>,
}

/// State shared with the writer thread, which takes the store only while writes are queued.
#[derive(Debug, Default)]
struct SharedStore {
    store: Mutex<Option<Store>>,
    waiting_bytes: AtomicUsize,
    /// The error that has ended the thread. The next write can fail before the thread's report
    /// arrives, and only the first failure is logged.
    failure: OnceLock<String>,
}

impl WriteQueue {
    /// Starts the thread without a store. The thread reports the last write of each batch. After an
    /// error it drops the store.
    pub(super) fn start(report: WriteReport) -> io::Result<Self> {
        let (queue, waiting) = mpsc::channel();
        let shared = Arc::new(SharedStore::default());
        let run = {
            let shared = Arc::clone(&shared);
            move || shared.write(&waiting, &report)
        };
        let thread = thread::Builder::new().name("write".to_owned()).spawn(run)?;
        Ok(Self {
            queue,
            shared,
            thread,
        })
    }

    /// Gives the store to the thread; the queue must be empty.
    pub(super) fn give(&self, store: Store) {
        *self.shared.store() = Some(store);
    }

    /// Takes the store back if the queue is empty, and no erasure is unfinished.
    pub(super) fn take_back(&self) -> Option<Store> {
        if self.shared.waiting_bytes.load(Ordering::Acquire) > 0 {
            return None;
        }
        self.shared.store().take_if(|store| !store.is_erasing())
    }

    /// Adds a write, without waiting.
    pub(super) fn push(&self, write: StoreWrite) -> Result<(), String> {
        let bytes = bytes_of(&write);
        if self
            .shared
            .waiting_bytes
            .fetch_add(bytes, Ordering::Relaxed)
            > WAITING_BYTES_MAX
        {
            return Err(too_slow());
        }
        let failure = || self.shared.failure.get().cloned();
        if failure().is_none() && self.queue.send(write).is_ok() {
            return Ok(());
        }
        Err(failure().unwrap_or_else(|| "the thread that writes to the disk has ended".to_owned()))
    }

    /// Waits for all pending writes. Returns the store, unless a write failed or the store was
    /// taken back.
    pub(super) fn end(self) -> Option<Store> {
        drop(self.queue);
        // The thread does not panic.
        let _ = self.thread.join();
        self.shared.store().take()
    }
}

impl SharedStore {
    fn store(&self) -> MutexGuard<'_, Option<Store>> {
        self.store.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self, waiting: &Receiver<StoreWrite>, report: &WriteReport) {
        let mut wait = Duration::MAX;
        loop {
            let mut writes = match waiting.recv_timeout(wait) {
                Ok(first) => vec![first],
                Err(RecvTimeoutError::Timeout) => Vec::new(),
                Err(RecvTimeoutError::Disconnected) => return,
            };
            writes.extend(waiting.try_iter().take(BATCH_WRITES_MAX));
            let Some(mut store) = self.store().take() else {
                return;
            };
            if let Err(error) = store.write_all(&writes) {
                return report.send(Err(self.failure.get_or_init(|| error.to_string()).clone()));
            }
            wait = if store.is_erasing() {
                ERASURE_INTERVAL
            } else {
                Duration::MAX
            };
            *self.store() = Some(store);
            let bytes = writes.iter().map(bytes_of).sum();
            self.waiting_bytes.fetch_sub(bytes, Ordering::Release);
            if let Some(last) = writes.last() {
                report.send(Ok(last.id));
            }
        }
    }
}

fn too_slow() -> String {
    format!(
        "the disk queue exceeded {WAITING_BYTES_MAX} bytes; this server needs a faster disk or \
         more CPU time"
    )
}

/// The approximate size of a write; never 0.
fn bytes_of(write: &StoreWrite) -> usize {
    let parts = write.snapshot.iter().flat_map(|snapshot| &snapshot.parts);
    WRITE_OVERHEAD_BYTES + write.entry_bytes() + parts.map(|part| part.len()).sum::<usize>()
}
