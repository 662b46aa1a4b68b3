//! The interface between the driver and a server's storage.

use std::{
    task::{Context, Poll},
    vec::Drain,
};

use synced_protocol::{
    id::GroupId,
    peer::{PeerEvent, PeerLogic},
    store::{StoreWrite, StoredGroup, WriteId},
};
use tokio::sync::mpsc;

use crate::{
    clock,
    limits::{DISK_BATCH_BYTES, DISK_BATCH_WRITES},
};

/// Persistent storage for a server's Raft state.
///
/// The driver calls these methods on its own thread, so slow writes must be done on another thread.
pub trait Disk {
    /// Called once, before any write. Writes that complete later are reported through `reports`.
    fn begin(&mut self, reports: DiskReports);

    /// Performs a batch of at least one write. Writes must complete in order.
    ///
    /// # Errors
    /// Returns a message with the file and the system error if a write fails. The logic is then
    /// notified, and no further writes are made.
    fn write(&mut self, writes: Drain<'_, StoreWrite>) -> Result<WriteOutcome, String>;

    /// Called once at shutdown, after the last write and after the last message is sent. Waits for
    /// pending writes.
    fn end(&mut self);
}

/// Whether a batch has completed with the requested durability.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteOutcome {
    /// The batch and all earlier writes are complete.
    Already,
    /// The batch is pending, and its result will be reported through [`DiskReports`].
    Later,
}

/// Reports the results of pending writes to the driver, from any thread. Clones report to the same
/// driver.
#[derive(Debug, Clone)]
pub struct DiskReports(mpsc::UnboundedSender<DiskReport>);

/// The result of pending writes.
#[derive(Debug, PartialEq, Eq)]
enum DiskReport {
    Stored(WriteId),
    Loaded(GroupId, Result<StoredGroup, String>),
    Failed(String),
}

impl DiskReports {
    /// Reports that `write` and all earlier writes have completed with the requested durability.
    pub fn stored(&self, write: WriteId) {
        // Fails only when the driver has ended.
        let _ = self.0.send(DiskReport::Stored(write));
    }

    /// Reports the result of a [load](synced_protocol::store::Lifecycle::Load).
    pub fn loaded(&self, group: GroupId, stored: Result<StoredGroup, String>) {
        let _ = self.0.send(DiskReport::Loaded(group, stored));
    }

    /// Reports that a write failed and that no later write was attempted. `reason` names the file
    /// and the system error.
    pub fn failed(&self, reason: String) {
        let _ = self.0.send(DiskReport::Failed(reason));
    }
}

/// Writes to a disk until a write fails.
#[derive(Debug)]
pub(crate) struct DiskWriter<D> {
    disk: D,
    /// The writes of the next batch.
    queued: Vec<StoreWrite>,
    queued_bytes: usize,
    failed: bool,
    reports: mpsc::UnboundedReceiver<DiskReport>,
}

impl<D: Disk> DiskWriter<D> {
    pub(crate) fn new(mut disk: D) -> Self {
        // The logic limits its pending writes, which also bounds the number of reports.
        let (sender, reports) = mpsc::unbounded_channel();
        disk.begin(DiskReports(sender));
        Self {
            disk,
            queued: Vec::new(),
            queued_bytes: 0,
            failed: false,
            reports,
        }
    }

    /// Adds a write to the next batch, and [flushes](Self::flush) a batch that is large.
    pub(crate) fn queue(&mut self, logic: &mut impl PeerLogic, write: StoreWrite) {
        if self.failed {
            return;
        }
        self.queued_bytes += write.entry_bytes();
        self.queued.push(write);
        if self.queued_bytes >= DISK_BATCH_BYTES || self.queued.len() >= DISK_BATCH_WRITES {
            self.flush(logic);
        }
    }

    /// Starts the queued writes, and notifies the logic if they complete or fail immediately.
    /// Returns whether any write was queued.
    pub(crate) fn flush(&mut self, logic: &mut impl PeerLogic) -> bool {
        let Some(id) = self.queued.last().map(|write| write.id) else {
            return false;
        };
        self.queued_bytes = 0;
        match self.disk.write(self.queued.drain(..)) {
            Ok(WriteOutcome::Already) => self.notify(logic, DiskReport::Stored(id)),
            Ok(WriteOutcome::Later) => {}
            Err(reason) => self.notify(logic, DiskReport::Failed(reason)),
        }
        true
    }

    /// Passes all queued reports to the logic.
    pub(crate) fn notify_pending(&mut self, cx: &mut Context<'_>, logic: &mut impl PeerLogic) {
        while let Poll::Ready(Some(report)) = self.reports.poll_recv(cx) {
            self.notify(logic, report);
        }
    }

    pub(crate) fn end(&mut self) {
        self.disk.end();
    }

    /// Passes a report to the logic. Only the first failure is reported.
    fn notify(&mut self, logic: &mut impl PeerLogic, report: DiskReport) {
        let event = match report {
            DiskReport::Stored(write) => PeerEvent::Stored { write },
            DiskReport::Loaded(group, stored) => PeerEvent::Loaded { group, stored },
            DiskReport::Failed(_) if self.failed => return,
            DiskReport::Failed(reason) => {
                self.failed = true;
                PeerEvent::StoreFailed { reason }
            }
        };
        logic.handle_peer(clock::now(), event);
    }
}
