//! Exports the confirmed changes of all rooms to files and to Redis.
//!
//! The server's thread only sends feed items into a channel. One thread moves them into the
//! [`History`], and never waits for I/O, so the channel stays short. Each sink has a thread that
//! reads the history at its own pace.

mod files;
mod metrics;
#[cfg(feature = "redis")]
mod redis;
mod shared_history;
mod sink;
mod worker;

use std::{
    sync::{Arc, mpsc},
    thread,
    time::Duration,
};

use synced_api::Monitor;
use synced_events::{FeedEvent, History};

use self::{
    files::FileSink, metrics::ExportMetrics, shared_history::SharedHistory, sink::Sink,
    worker::Worker,
};
use crate::{config::export::ExportSettings, exit::Failure};

/// How long a stopping server waits for its sinks to take the last events.
const FINISH_TIME_MAX: Duration = Duration::from_secs(2);

/// The threads of the export. They finish once the feed's sender is dropped.
#[derive(Debug)]
pub(super) struct Export {
    /// Disconnects when all threads have ended.
    running: mpsc::Receiver<()>,
}

impl Export {
    /// Starts the export, if the settings ask for one. Returns it with the sender for its feed.
    ///
    /// # Errors
    /// Fails if the folder cannot be used. An unreachable Redis is only logged.
    pub(super) fn start(
        settings: &ExportSettings,
        monitor: &Monitor,
    ) -> Result<Option<(Self, mpsc::Sender<FeedEvent>)>, Failure> {
        let mut sinks: Vec<Box<dyn Sink>> = Vec::new();
        if let Some(folder) = &settings.dir {
            sinks.push(Box::new(FileSink::open(&folder.0)?));
        }
        #[cfg(feature = "redis")]
        if let Some(url) = &settings.redis {
            sinks.push(Box::new(redis::RedisSink::new(url.clone(), settings)));
        }
        if sinks.is_empty() {
            return Ok(None);
        }
        let history = Arc::new(SharedHistory::new(History::new(
            settings.history_bytes.0 as usize,
        )));
        let metrics = ExportMetrics::register(monitor);
        let (is_running, running) = mpsc::channel();
        for sink in sinks {
            let worker = Worker::new(metrics.of(sink.kind()), sink, Arc::clone(&history));
            let is_running = is_running.clone();
            spawn("synced-export", move || {
                worker.run();
                drop(is_running);
            })?;
        }
        let (sender, feed) = mpsc::channel();
        spawn("synced-history", move || history.fill(&feed))?;
        Ok(Some((Self { running }, sender)))
    }

    /// Waits a moment for the sinks to take the last events. The sender must have been dropped.
    pub(super) fn finish(self) {
        if self.running.recv_timeout(FINISH_TIME_MAX) == Err(mpsc::RecvTimeoutError::Timeout) {
            tracing::warn!("stopping before the export has caught up");
        }
    }
}

fn spawn(name: &str, body: impl FnOnce() + Send + 'static) -> Result<(), Failure> {
    let thread = thread::Builder::new().name(name.to_owned()).spawn(body);
    thread.map(drop).map_err(Failure::internal)
}
