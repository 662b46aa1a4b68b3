//! Writes to the store: small writes in the driver's thread, others in a thread of their own, always in order.

use std::io;

use synced_protocol::store::{Durability, StoreWrite};
use synced_storage::Store;
use synced_transport::WriteOutcome;

use super::{
    report::WriteReport,
    write_queue::{WriteQueue, entry_bytes},
};

/// The entries of a write in the driver's thread are smaller than this, in bytes. It takes some tenths of a millisecond, as long as a tick may be late.
pub(super) const INLINE_BYTES_MAX: usize = 256 * 1024;

#[derive(Debug)]
pub(super) struct DiskWriter {
    /// The store, while the driver writes.
    inline: Option<Store>,
    queue: WriteQueue,
    /// Whether writes need not wait for the disk.
    in_memory: bool,
}

impl DiskWriter {
    pub(super) fn start(store: Store, report: WriteReport) -> io::Result<Self> {
        let writer = Self {
            inline: None,
            queue: WriteQueue::start(report)?,
            in_memory: store.durability() == Durability::Memory,
        };
        writer.queue.give(store);
        Ok(writer)
    }

    pub(super) fn write(&mut self, write: StoreWrite) -> Result<WriteOutcome, String> {
        self.choose(&write);
        let Some(store) = &mut self.inline else {
            return self.queue.push(write).map(|()| WriteOutcome::Later);
        };
        let written = store.write(&write);
        written.map_err(|error| error.to_string())?;
        Ok(WriteOutcome::Already)
    }

    /// Chooses the thread for the next write. The driver writes only what is quick, when the queue is empty.
    fn choose(&mut self, write: &StoreWrite) {
        if self.in_memory && self.inline.is_none() {
            self.inline = self.queue.take_back();
        }
        if let Some(store) = self.inline.take_if(|_| takes_long(write)) {
            self.queue.give(store);
        }
    }

    /// Waits until everything is written, and returns the store, unless a write failed in the thread.
    pub(super) fn end(self) -> Option<Store> {
        self.inline.or_else(|| self.queue.end())
    }
}

/// A snapshot without a hard state is the server's own, and shortens the log in the background. Another one is waited for.
fn takes_long(write: &StoreWrite) -> bool {
    let is_restored = write.snapshot.is_some() && write.hard_state.is_some();
    is_restored || entry_bytes(write) >= INLINE_BYTES_MAX || write.durability == Durability::Disk
}
