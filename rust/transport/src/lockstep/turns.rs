//! Lets a participant's worker threads run one at a time, when the main thread calls on them.

use std::{
    cell::RefCell,
    mem,
    sync::{
        Mutex, MutexGuard, PoisonError,
        mpsc::{self, Receiver, Sender},
    },
};

/// The main thread's ends, in the order in which the workers were started.
static WORKERS: Mutex<Vec<Baton>> = Mutex::new(Vec::new());

thread_local! {
    /// A worker's own end.
    static OWN: RefCell<Option<Baton>> = const { RefCell::new(None) };
}

/// One end of the right to run.
#[derive(Debug)]
pub(crate) struct Baton(Sender<()>, Receiver<()>);

impl Baton {
    /// Adds a worker to the rounds, and returns its end.
    pub(crate) fn new() -> Self {
        let ((to_worker, from_main), (to_main, from_worker)) = (mpsc::channel(), mpsc::channel());
        workers().push(Self(to_worker, from_worker));
        Self(to_main, from_main)
    }

    /// Waits for the worker's first turn.
    pub(crate) fn take(self) -> Held {
        _ = self.1.recv();
        OWN.set(Some(self));
        Held
    }

    /// Lets the other side run, and returns whether it has passed the baton back.
    fn pass(&self) -> bool {
        self.0.send(()).is_ok() && self.1.recv().is_ok()
    }
}

/// Returns the baton for good when it is dropped. A thread's own end would not, because gdext turns
/// off the destructors of thread-local values.
#[derive(Debug)]
pub(crate) struct Held;

impl Drop for Held {
    fn drop(&mut self) {
        OWN.set(None);
    }
}

pub(crate) fn is_worker() -> bool {
    OWN.with_borrow(Option::is_some)
}

/// On a worker's thread, waits for the next round. On the main thread, runs one.
pub(crate) fn pass() {
    if OWN
        .with_borrow(|own| own.as_ref().map(Baton::pass))
        .is_none()
    {
        // A worker may start another one.
        let mut round = mem::take(&mut *workers());
        round.retain(Baton::pass);
        workers().splice(..0, round);
    }
}

fn workers() -> MutexGuard<'static, Vec<Baton>> {
    WORKERS.lock().unwrap_or_else(PoisonError::into_inner)
}
