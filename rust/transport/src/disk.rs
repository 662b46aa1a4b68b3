//! The interface between the driver and a server's storage.

use synced_protocol::{
    peer::{PeerEvent, PeerLogic, PeerOutput},
    store::{StoreWrite, WriteId},
};
use tokio::sync::mpsc;

use crate::{clock, connection::group::ConnectionGroup, limits};

/// Storage for what a server of a cluster must not forget.
///
/// The driver calls it from its own thread, so slow writes belong in another one.
pub trait Disk {
    /// Called once, before any write. Writes that complete later are reported through `reports`.
    fn begin(&mut self, reports: DiskReports);

    /// Performs a write after all writes before it.
    ///
    /// # Errors
    /// The system's message, and which file it is about. The logic is notified, and no write follows.
    fn write(&mut self, write: StoreWrite) -> Result<WriteOutcome, String>;

    /// Called once, after the last write, when nothing more can be sent. Waits for pending writes.
    fn end(&mut self);
}

/// Whether a write is complete, with the durability that it asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteOutcome {
    /// It is complete, and so are all writes before it.
    Already,
    /// [`DiskReports`] will report it.
    Later,
}

/// Reports writes that completed later to the driver, from any thread. Clones lead to the same driver.
#[derive(Debug, Clone)]
pub struct DiskReports(mpsc::UnboundedSender<DiskReport>);

/// The result of pending writes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum DiskReport {
    Stored(WriteId),
    Failed(String),
}

impl DiskReports {
    /// Every write up to this one is complete, with the durability that it asked for.
    pub fn stored(&self, write: WriteId) {
        // Fails only when the driver has ended.
        let _ = self.0.send(DiskReport::Stored(write));
    }

    /// A write failed, and no later one was tried. `reason` is the system's message, and which file it is about.
    pub fn failed(&self, reason: String) {
        let _ = self.0.send(DiskReport::Failed(reason));
    }
}

/// Writes to a disk until a write fails.
#[derive(Debug)]
pub(crate) struct DiskWriter<D> {
    disk: D,
    failed: bool,
    reports: mpsc::UnboundedReceiver<DiskReport>,
}

impl<D: Disk> DiskWriter<D> {
    pub(crate) fn new(mut disk: D) -> Self {
        // There are no more reports than pending writes, whose number the logic limits.
        let (sender, reports) = mpsc::unbounded_channel();
        disk.begin(DiskReports(sender));
        Self {
            disk,
            failed: false,
            reports,
        }
    }

    /// Returns the event for the logic, if there is one already.
    pub(crate) fn write(&mut self, write: StoreWrite) -> Option<PeerEvent> {
        if self.failed {
            return None;
        }
        let id = write.id;
        match self.disk.write(write) {
            Ok(WriteOutcome::Already) => Some(PeerEvent::Stored { write: id }),
            Ok(WriteOutcome::Later) => None,
            Err(reason) => self.event_for(DiskReport::Failed(reason)),
        }
    }

    /// Waits for the next report; `None` if no more can come. Cancel-safe.
    pub(crate) async fn next_report(&mut self) -> Option<DiskReport> {
        self.reports.recv().await
    }

    /// A report that is already there.
    pub(crate) fn try_report(&mut self) -> Option<DiskReport> {
        self.reports.try_recv().ok()
    }

    /// The event for the logic. Only the first failure is reported.
    pub(crate) fn event_for(&mut self, report: DiskReport) -> Option<PeerEvent> {
        match report {
            DiskReport::Stored(write) => Some(PeerEvent::Stored { write }),
            DiskReport::Failed(reason) => {
                let first = !std::mem::replace(&mut self.failed, true);
                first.then_some(PeerEvent::StoreFailed { reason })
            }
        }
    }

    pub(crate) fn end(&mut self) {
        self.disk.end();
    }
}

/// The disk of a server alone, which has no other servers.
#[derive(Debug)]
pub(crate) struct DiskAlone<D>(DiskWriter<D>);

impl<D: Disk> DiskAlone<D> {
    pub(crate) fn new(disk: D) -> Self {
        Self(DiskWriter::new(disk))
    }
}

impl<L: PeerLogic + Send, D: Disk + Send> ConnectionGroup<L> for DiskAlone<D> {
    type Event = DiskReport;

    async fn next_event(&mut self) -> DiskReport {
        match self.0.next_report().await {
            Some(report) => report,
            None => std::future::pending().await,
        }
    }

    fn handle_event(&mut self, logic: &mut L, report: DiskReport) {
        if let Some(event) = self.0.event_for(report) {
            logic.handle_peer(clock::now(), event);
        }
    }

    fn handle_pending(&mut self, logic: &mut L) {
        while let Some(report) = self.0.try_report() {
            self.handle_event(logic, report);
        }
    }

    fn perform_outputs(&mut self, logic: &mut L) -> usize {
        for done in 0..limits::OUTPUTS_MAX {
            let Some(output) = logic.poll_peer_output() else {
                return done;
            };
            if let PeerOutput::Store(write) = output
                && let Some(event) = self.0.write(write)
            {
                logic.handle_peer(clock::now(), event);
            }
        }
        limits::OUTPUTS_MAX
    }

    fn begin_shutdown(&mut self, _: &mut L) {}

    async fn finish_shutdown(&mut self, _: &mut L) {
        self.0.end();
    }
}
