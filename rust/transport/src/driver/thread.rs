//! Threads that run drivers.

use std::{
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

use futures_util::FutureExt as _;
use tokio::{
    runtime::{self, Builder, Runtime},
    task,
};

use super::{relief, signals::StopSignal};
use crate::{
    error::TransportError, limits, lockstep::participant, players::client::ClientSockets,
    stats::TransportStats, worker,
};

/// A handle to a driver in another thread. Dropping it signals the driver to stop, without waiting.
#[derive(Debug)]
pub struct DriverHandle<L> {
    stop: StopSignal,
    stats: Arc<TransportStats>,
    runner: Option<Runner<L>>,
}

#[derive(Debug)]
enum Runner<L> {
    /// A dedicated thread.
    Thread(JoinHandle<Box<L>>),
    /// A task in a shared thread.
    Task(task::JoinHandle<Box<L>>, ClientThread),
    /// A task that the main thread runs while it waits.
    Lockstep(task::JoinHandle<Box<L>>),
}

impl<L> DriverHandle<L> {
    const fn new(stop: StopSignal, stats: Arc<TransportStats>, runner: Runner<L>) -> Self {
        Self {
            stop,
            stats,
            runner: Some(runner),
        }
    }

    /// Signals the driver to stop gracefully, and returns immediately.
    pub fn stop(&self) {
        self.stop.stop();
    }

    /// Whether the driver has ended, so that [`join`](Self::join) would not block.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        match &self.runner {
            None => true,
            Some(Runner::Thread(thread)) => thread.is_finished(),
            Some(Runner::Task(task, _) | Runner::Lockstep(task)) => task.is_finished(),
        }
    }

    /// The endpoint's counters.
    #[must_use]
    pub fn stats(&self) -> Arc<TransportStats> {
        self.stats.clone()
    }

    /// Stops the driver gracefully, waits for the driver and its runtime's threads, and returns the
    /// logic.
    ///
    /// Blocks for at most [`CLOSE_FLUSH_TIMEOUT`](limits::CLOSE_FLUSH_TIMEOUT) plus a few times
    /// [`DRAIN_TIMEOUT`](limits::DRAIN_TIMEOUT), plus
    /// [`BLOCKING_TIMEOUT`](limits::BLOCKING_TIMEOUT) if a DNS lookup hangs.
    ///
    /// # Errors
    /// Returns [`TransportError::Panicked`] if the driver panicked.
    pub fn join(mut self) -> Result<L, TransportError> {
        self.stop.stop();
        let logic = match self.runner.take() {
            None => None,
            Some(Runner::Thread(thread)) => thread.join().ok(),
            Some(Runner::Task(task, thread)) => thread.runtime().block_on(task).ok(),
            Some(Runner::Lockstep(task)) => {
                while !task.is_finished() {
                    worker::sleep(Duration::from_millis(1));
                }
                task.now_or_never().and_then(Result::ok)
            }
        };
        Ok(*logic.ok_or(TransportError::Panicked)?)
    }
}

impl<L> Drop for DriverHandle<L> {
    fn drop(&mut self) {
        self.stop.stop();
    }
}

/// Creates the runtime of one endpoint. The runtime is single-threaded, so that a packet never
/// waits for another core to wake up.
pub(crate) fn runtime() -> Result<Runtime, TransportError> {
    Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| TransportError::system("a runtime", error))
}

/// Creates a driver's future within a new runtime, and runs it in a new thread called `name`.
///
/// The sockets of a `client` stay alive while its logic is busy. A stalled server must fall silent
/// instead, so that another one takes over.
pub(crate) fn spawn<L, F>(
    name: &str,
    stats: Arc<TransportStats>,
    client: Option<ClientSockets>,
    create: impl FnOnce(StopSignal) -> Result<F, TransportError>,
) -> Result<DriverHandle<L>, TransportError>
where
    L: Send + 'static,
    F: Future<Output = Box<L>> + Send + 'static,
{
    let stop = StopSignal::new();
    if let Some(participant) = participant::current() {
        let _within = participant.runtime().enter();
        let task = task::spawn(Box::pin(create(stop.clone())?));
        return Ok(DriverHandle::new(stop, stats, Runner::Lockstep(task)));
    }
    let runtime = runtime()?;
    let running = {
        let _within = runtime.enter();
        Box::pin(create(stop.clone())?)
    };
    let body = move || {
        let logic = match client {
            None => runtime.block_on(running),
            Some(sockets) => relief::block_on(
                &runtime,
                limits::CLIENT_BUSY_TIME_MAX,
                |cx| sockets.keep_alive(cx),
                running,
            ),
        };
        // A game may unload this library after joining this thread, so the runtime's other
        // threads must end first.
        runtime.shutdown_timeout(limits::BLOCKING_TIMEOUT);
        logic
    };
    let thread = thread::Builder::new()
        .name(name.to_owned())
        .spawn(body)
        .map_err(|error| TransportError::system("a thread", error))?;
    Ok(DriverHandle::new(stop, stats, Runner::Thread(thread)))
}

/// A thread that runs any number of clients, to simulate many players in one process with few
/// wake-ups. The thread ends when its last client has ended and the last clone is dropped.
#[derive(Debug, Clone)]
pub struct ClientThread(Arc<ClientThreadState>);

#[derive(Debug)]
struct ClientThreadState {
    runtime: runtime::Handle,
    stop: StopSignal,
}

impl ClientThread {
    /// Starts a thread without clients.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if the thread or its runtime cannot be created.
    pub fn start() -> Result<Self, TransportError> {
        let runtime = runtime()?;
        let stop = StopSignal::new();
        let shared = ClientThreadState {
            runtime: runtime.handle().clone(),
            stop: stop.clone(),
        };
        let body = move || {
            runtime.block_on(stop.stopped());
            runtime.shutdown_background();
        };
        thread::Builder::new()
            .name("synced-clients".to_owned())
            .spawn(body)
            .map_err(|error| TransportError::system("a thread", error))?;
        Ok(Self(Arc::new(shared)))
    }

    pub(crate) fn runtime(&self) -> &runtime::Handle {
        &self.0.runtime
    }

    /// Runs a driver that was created within this thread's runtime. It keeps the thread alive.
    pub(crate) fn spawn<L: Send + 'static>(
        &self,
        stop: StopSignal,
        stats: Arc<TransportStats>,
        running: impl Future<Output = Box<L>> + Send + 'static,
    ) -> DriverHandle<L> {
        let thread = self.clone();
        let task = self.0.runtime.spawn(async move {
            let logic = running.await;
            drop(thread);
            logic
        });
        DriverHandle::new(stop, stats, Runner::Task(task, self.clone()))
    }
}

impl Drop for ClientThreadState {
    fn drop(&mut self) {
        self.stop.stop();
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::mpsc, time::Duration};

    use synced_protocol::{
        link::{Event, Logic, Output},
        time::Micros,
    };

    use super::*;
    use crate::{ClientEndpoint, ClientEndpointConfig, Waker};

    /// A logic that finishes while another thread of its runtime is still running.
    struct BlockingLogic(Option<mpsc::Sender<()>>);

    impl Logic for BlockingLogic {
        fn handle(&mut self, _: Micros, _: Event) {}

        fn poll_output(&mut self) -> Option<Output> {
            let ended = self.0.take()?;
            let (begin, begun) = mpsc::channel();
            task::spawn_blocking(move || {
                begin.send(()).unwrap();
                thread::sleep(Duration::from_millis(100));
                ended.send(()).unwrap();
            });
            begun.recv().unwrap();
            None
        }

        fn poll_deadline(&self) -> Option<Micros> {
            None
        }

        fn is_finished(&self) -> bool {
            true
        }
    }

    #[test]
    fn no_thread_of_the_runtime_outlives_a_joined_driver() {
        let (ended, has_ended) = mpsc::channel();
        let config = ClientEndpointConfig::new("127.0.0.1:1".parse().unwrap());
        let endpoint = ClientEndpoint::new(config).unwrap();
        let driver = endpoint
            .spawn(BlockingLogic(Some(ended)), Waker::new())
            .unwrap();
        driver.join().unwrap();
        has_ended.try_recv().unwrap();
    }
}
