//! Background threads, and the ways in which they and the main thread wait.
//!
//! In real time, these are the standard library's functions. In [lockstep](crate::lockstep), a
//! worker runs only while the main thread [calls on it](call_all), and until it waits here. It must
//! therefore wait in no other way.

use std::{
    io,
    sync::{
        Arc,
        mpsc::{Receiver, RecvTimeoutError, TryRecvError},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use synced_protocol::time::Micros;

use crate::{
    clock,
    lockstep::{
        participant,
        turns::{self, Baton},
    },
};

/// How much virtual time passes between two looks of a main thread that waits for a worker.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// A thread with a result.
#[derive(Debug)]
pub struct Worker<T> {
    thread: JoinHandle<T>,
    /// The thread holds a clone until its work is done.
    running: Arc<()>,
}

impl<T: Send + 'static> Worker<T> {
    /// Starts a thread called `name`.
    ///
    /// # Errors
    /// Fails if the system cannot create a thread.
    pub fn spawn(name: &str, work: impl FnOnce() -> T + Send + 'static) -> io::Result<Self> {
        let (running, baton) = (Arc::new(()), clock::is_virtual().then(Baton::new));
        let own = Arc::clone(&running);
        let body = move || {
            // Dropped in reverse, so the main thread finds the work done once it has the baton.
            let _held = baton.map(Baton::take);
            let _running = own;
            work()
        };
        let thread = thread::Builder::new().name(name.to_owned()).spawn(body)?;
        Ok(Self { thread, running })
    }
}

impl<T> Worker<T> {
    /// Whether the work is done, so that [`join`](Self::join) would return at once.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        if clock::is_virtual() {
            return Arc::strong_count(&self.running) == 1;
        }
        self.thread.is_finished()
    }

    /// Ends the thread's current or next [`park`].
    pub fn unpark(&self) {
        self.thread.thread().unpark();
    }

    /// Waits for the result.
    ///
    /// # Errors
    /// Fails if the thread has panicked.
    pub fn join(self) -> thread::Result<T> {
        if clock::is_virtual() {
            poll(clock::NEVER, || self.is_finished().then_some(()));
        }
        self.thread.join()
    }
}

/// In lockstep, lets each worker run until it waits. Does nothing in real time.
pub fn call_all() {
    if clock::is_virtual() {
        turns::pass();
    }
}

/// Blocks a worker until it is unparked or the timeout has passed. It may return earlier.
pub fn park(timeout: Option<Duration>) {
    match timeout {
        _ if clock::is_virtual() => turns::pass(),
        Some(timeout) => thread::park_timeout(timeout),
        None => thread::park(),
    }
}

/// Blocks the main thread. The drivers keep running.
pub fn sleep(span: Duration) {
    match participant::current() {
        Some(participant) => participant.wait_until(clock::now() + clock::micros(span)),
        None => thread::sleep(span),
    }
}

/// Waits for a message. [`Duration::MAX`] is no timeout.
///
/// # Errors
/// Fails after the timeout, or if there are no more senders.
pub fn receive<T>(receiver: &Receiver<T>, timeout: Duration) -> Result<T, RecvTimeoutError> {
    if !clock::is_virtual() {
        return receiver.recv_timeout(timeout);
    }
    let look = || match receiver.try_recv() {
        Ok(message) => Some(Ok(message)),
        Err(TryRecvError::Disconnected) => Some(Err(RecvTimeoutError::Disconnected)),
        Err(TryRecvError::Empty) => None,
    };
    poll(clock::now() + clock::micros(timeout), look).unwrap_or(Err(RecvTimeoutError::Timeout))
}

/// Lets the other threads run until `look` finds something, or until a virtual time.
fn poll<T>(until: Micros, look: impl Fn() -> Option<T>) -> Option<T> {
    let mut found = look();
    while found.is_none() && clock::now() < until {
        turns::pass();
        found = look();
        if found.is_none() && !turns::is_worker() {
            sleep(POLL_INTERVAL);
        }
    }
    found
}
