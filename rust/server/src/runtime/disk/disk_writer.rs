//! Writes to the store in order: small writes on the driver's thread, and all others on a writer
//! thread.

use std::{io, vec::Drain};

use synced_protocol::store::{Durability, Lifecycle, StoreWrite};
use synced_storage::Store;
use synced_transport::WriteOutcome;

use super::{report::WriteReport, write_queue::WriteQueue};

/// The size limit in bytes for a write on the driver's thread. Such a write takes a few tenths of a
/// millisecond, which is an acceptable delay for a tick.
pub(super) const INLINE_BYTES_MAX: usize = 256 * 1024;

#[derive(Debug)]
pub(super) struct DiskWriter {
    /// The store, while the driver's thread owns it.
    inline: Option<Store>,
    queue: WriteQueue,
    /// Whether writes complete without an `fsync`.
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

    pub(super) fn write(
        &mut self,
        mut writes: Drain<'_, StoreWrite>,
    ) -> Result<WriteOutcome, String> {
        self.choose(writes.as_slice());
        let Some(store) = &mut self.inline else {
            writes.try_for_each(|write| self.queue.push(write))?;
            return Ok(WriteOutcome::Later);
        };
        let written = store.write_all(writes.as_slice());
        written.map_err(|error| error.to_string())?;
        Ok(WriteOutcome::Already)
    }

    /// Chooses the thread for the next batch. The driver performs only fast writes, and only while
    /// the queue is empty.
    fn choose(&mut self, writes: &[StoreWrite]) {
        if self.in_memory && self.inline.is_none() {
            self.inline = self.queue.take_back();
        }
        if let Some(store) = self.inline.take_if(|store| {
            writes
                .iter()
                .any(|write| takes_long(write) || write.format > store.format())
        }) {
            self.queue.give(store);
        }
    }

    /// Waits for all pending writes. Returns the store, unless a queued write failed.
    pub(super) fn end(self) -> Option<Store> {
        self.inline.or_else(|| self.queue.end())
    }
}

/// A snapshot with a hard state came from the leader, and the write must wait for it. A local
/// snapshot compacts the log in the background, and a new room's snapshot needs no file.
fn takes_long(write: &StoreWrite) -> bool {
    let is_restored =
        write.snapshot.as_deref().is_some_and(Store::needs_file) && write.hard_state.is_some();
    is_restored
        || write.lifecycle == Some(Lifecycle::Erase)
        || write.entry_bytes() >= INLINE_BYTES_MAX
        || write.durability == Durability::Disk
}
