//! The thread that supervises a multicast DNS daemon.
//!
//! The daemon caches every record that it receives, for as long as the sender likes. Replacing it
//! is the only way to empty that cache, so each daemon lasts for one *round*.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use mdns_sd::{IfKind, RecvTimeoutError, ServiceDaemon};

/// The interval at which a round checks its daemon.
const TICK: Duration = Duration::from_millis(200);
/// A round ends when its daemon holds more records and timers than this. A record has at most
/// 9,000 bytes.
const CACHED_MAX: i64 = 4_096;
/// A daemon that takes longer than this to answer is busy with a flood.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(1);
/// The pause after a flood or a failure.
const PAUSE: Duration = Duration::from_secs(1);

/// A thread that runs rounds. Dropping this stops it without waiting.
#[derive(Debug)]
pub(super) struct Worker {
    is_stopped: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Worker {
    /// Calls `run` with one round after another. Only the first failure goes to `report`, and later
    /// rounds try again, because a network can appear at any time.
    pub(super) fn spawn(
        mut run: impl FnMut(&mut Round<'_>) -> mdns_sd::Result<()> + Send + 'static,
        report: impl FnOnce(mdns_sd::Error) + Send + 'static,
    ) -> io::Result<Self> {
        let is_stopped = Arc::new(AtomicBool::new(false));
        let flag = is_stopped.clone();
        let supervise = move || {
            let mut report = Some(report);
            while !flag.load(Ordering::Relaxed) {
                let result = Round::begin(&flag).and_then(|mut round| {
                    run(&mut round)?;
                    Ok(round.is_flooded)
                });
                if !matches!(result, Ok(false)) && !flag.load(Ordering::Relaxed) {
                    thread::park_timeout(PAUSE);
                }
                if let Err(error) = result
                    && let Some(report) = report.take()
                {
                    report(error);
                }
            }
        };
        let thread = thread::Builder::new().name("synced-lan".to_owned());
        Ok(Self {
            is_stopped,
            thread: Some(thread.spawn(supervise)?),
        })
    }

    pub(super) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
        if let Some(thread) = &self.thread {
            thread.thread().unpark();
        }
    }

    pub(super) fn is_finished(&self) -> bool {
        self.thread.as_ref().is_none_or(JoinHandle::is_finished)
    }

    pub(super) fn join(mut self) {
        self.stop();
        if let Some(thread) = self.thread.take() {
            // A panic has already been printed.
            let _ = thread.join();
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.stop();
    }
}

/// The life of one daemon. Dropping this withdraws its announcements.
pub(super) struct Round<'a> {
    daemon: ServiceDaemon,
    is_stopped: &'a AtomicBool,
    is_flooded: bool,
}

impl<'a> Round<'a> {
    fn begin(is_stopped: &'a AtomicBool) -> mdns_sd::Result<Self> {
        let round = Self {
            daemon: ServiceDaemon::new()?,
            is_stopped,
            is_flooded: false,
        };
        let unused = vec![IfKind::IPv6, IfKind::LoopbackV4];
        round.daemon.disable_interface(unused)?;
        Ok(round)
    }

    pub(super) const fn daemon(&self) -> &ServiceDaemon {
        &self.daemon
    }

    /// Sleeps for a tick. Returns `false` if the round must end.
    pub(super) fn tick(&mut self) -> bool {
        if !self.is_stopped() {
            thread::park_timeout(TICK);
        }
        if self.is_stopped() {
            return false;
        }
        self.is_flooded = self.cached().is_none_or(|cached| cached > CACHED_MAX);
        !self.is_flooded
    }

    fn is_stopped(&self) -> bool {
        self.is_stopped.load(Ordering::Relaxed)
    }

    fn cached(&self) -> Option<i64> {
        let metrics = self.daemon.get_metrics().ok()?;
        let metrics = metrics.recv_timeout(ANSWER_TIME_MAX).ok()?.into_iter();
        let held = metrics.filter(|(name, _)| name.starts_with("cached-") || name == "timer");
        Some(held.map(|(_, count)| count).sum())
    }
}

impl Drop for Round<'_> {
    /// Waits for the daemon, so that a flood cannot pile up threads. Only the last round gives up.
    fn drop(&mut self) {
        let Ok(exit) = self.daemon.shutdown() else {
            return;
        };
        let is_running = || {
            matches!(
                exit.recv_timeout(ANSWER_TIME_MAX),
                Err(RecvTimeoutError::Timeout)
            )
        };
        while is_running() && !self.is_stopped() {}
    }
}
