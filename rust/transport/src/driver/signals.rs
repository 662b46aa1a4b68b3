//! Signals that wake or stop a driver from another thread.

use std::{sync::Arc, task::Context};

use tokio::sync::watch;

use crate::wake_flag::WakeFlag;

/// Wakes a driver, so that its logic receives
/// [`Event::Woken`](synced_protocol::link::Event::Woken).
///
/// Create the waker before the logic, and give a clone to each producer of the logic's queues.
/// [`wake`](Self::wake) neither allocates nor blocks, so any thread may call it, including the
/// game's main thread. Consecutive calls may be merged into one event.
#[derive(Debug, Clone, Default)]
pub struct Waker(Arc<WakeFlag>);

impl Waker {
    /// Creates a waker. A wake-up before the driver starts is not lost.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Causes an [`Event::Woken`](synced_protocol::link::Event::Woken).
    pub fn wake(&self) {
        self.0.raise();
    }

    /// Returns whether there was a wake-up since the last call. The next one wakes `cx`.
    pub(crate) fn take(&self, cx: &Context<'_>) -> bool {
        self.0.take(cx)
    }
}

/// Signals any number of drivers to stop gracefully. Clones share one signal, which cannot be
/// reset.
#[derive(Debug, Clone)]
pub struct StopSignal(Arc<watch::Sender<bool>>);

impl StopSignal {
    /// Creates a signal that is not set.
    #[must_use]
    pub fn new() -> Self {
        Self(Arc::new(watch::Sender::new(false)))
    }

    /// Sets the signal and returns immediately.
    pub fn stop(&self) {
        self.0.send_replace(true);
    }

    pub(crate) async fn stopped(&self) {
        // `self` holds the sender, so this cannot fail.
        let _ = self.0.subscribe().wait_for(|stopped| *stopped).await;
    }
}

impl Default for StopSignal {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn early_wakeups_are_kept_and_coalesced() {
        let waker = Waker::new();
        waker.wake();
        waker.wake();
        let cx = Context::from_waker(std::task::Waker::noop());
        assert!(waker.take(&cx));
        assert!(!waker.take(&cx));
    }

    #[tokio::test]
    async fn a_stop_reaches_every_clone_whether_or_not_it_is_waiting() {
        let signal = StopSignal::new();
        let early = tokio::spawn({
            let signal = signal.clone();
            async move { signal.stopped().await }
        });
        tokio::task::yield_now().await;
        signal.stop();
        early.await.unwrap();
        signal.clone().stopped().await;
    }
}
