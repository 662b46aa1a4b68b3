//! A thread for the connections of one port.

use std::{
    io,
    thread::{self, JoinHandle},
};

use tokio::runtime::{Builder, EnterGuard, Handle};

use crate::StopSignal;

/// How many tasks run between two polls of the sockets. With tokio's 61, a few busy connections
/// would keep the others waiting.
const EVENT_INTERVAL: u32 = 4;

/// A thread with its own runtime. Dropping it ends all of its tasks, and waits for the thread,
/// because a game may then unload this library.
#[derive(Debug)]
pub struct PortThread {
    runtime: Handle,
    stop: StopSignal,
    thread: Option<JoinHandle<()>>,
}

impl PortThread {
    /// Starts a thread without tasks.
    ///
    /// # Errors
    /// Fails if the thread or its runtime cannot be created.
    pub fn start(name: &str) -> io::Result<Self> {
        let runtime = Builder::new_current_thread()
            .enable_all()
            .event_interval(EVENT_INTERVAL)
            .build()?;
        let stop = StopSignal::new();
        Ok(Self {
            runtime: runtime.handle().clone(),
            stop: stop.clone(),
            thread: Some(
                thread::Builder::new()
                    .name(name.to_owned())
                    .spawn(move || {
                        runtime.block_on(stop.stopped());
                        runtime.shutdown_background();
                    })?,
            ),
        })
    }

    /// New tasks and sockets belong to this thread until the guard is dropped.
    pub fn enter(&self) -> EnterGuard<'_> {
        self.runtime.enter()
    }
}

impl Drop for PortThread {
    fn drop(&mut self) {
        self.stop.stop();
        // The runtime catches the panics of its tasks.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
