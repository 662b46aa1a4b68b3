//! The history that one thread fills and the sinks' threads read.

use std::{
    sync::{
        Condvar, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
        mpsc::Receiver,
    },
    thread,
    time::Duration,
};

use synced_events::{FeedEvent, History};

/// The pause after each round of items. It forms batches, and while the thread sleeps, the server's
/// thread can send without a system call to wake it.
const BATCH_TIME: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(super) struct SharedHistory {
    history: Mutex<History>,
    changed: Condvar,
    /// Counts the changes. It is written only while `history` is locked.
    revision: AtomicU64,
    has_ended: AtomicBool,
}

impl SharedHistory {
    pub(super) const fn new(history: History) -> Self {
        Self {
            history: Mutex::new(history),
            changed: Condvar::new(),
            revision: AtomicU64::new(0),
            has_ended: AtomicBool::new(false),
        }
    }

    /// Adds the items of the feed until its sender is dropped.
    pub(super) fn fill(&self, feed: &Receiver<FeedEvent>) {
        while let Ok(first) = feed.recv() {
            let events: Vec<_> = feed.try_iter().collect();
            self.change(|history| {
                [first]
                    .into_iter()
                    .chain(events)
                    .for_each(|event| history.push(event))
            });
            thread::sleep(BATCH_TIME);
        }
        self.change(|_| self.has_ended.store(true, Ordering::Release));
    }

    /// The guard must not be held during I/O.
    pub(super) fn lock(&self) -> MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the server has stopped, and the history has all its items.
    pub(super) fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire)
    }

    /// Waits until the revision differs from `seen`, or at most `timeout`. Returns the revision.
    pub(super) fn wait(&self, seen: u64, timeout: Duration) -> u64 {
        let revision = || self.revision.load(Ordering::Acquire);
        drop(
            self.changed
                .wait_timeout_while(self.lock(), timeout, |_| revision() == seen),
        );
        revision()
    }

    fn change(&self, change: impl FnOnce(&mut History)) {
        let mut history = self.lock();
        change(&mut history);
        self.revision.fetch_add(1, Ordering::Release);
        self.changed.notify_all();
    }
}
