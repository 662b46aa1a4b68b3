//! The disk of a server in lockstep, whose work takes no virtual time and needs no threads.

use synced_protocol::store::StoreWrite;
use synced_storage::{Background, StorageError, Store};
use synced_transport::DiskReports;

#[derive(Debug)]
pub(super) struct ImmediateDisk {
    store: Store,
    background: Background,
    reports: DiskReports,
}

impl ImmediateDisk {
    pub(super) fn new(mut store: Store, reports: DiskReports) -> Self {
        Self {
            background: store.background(),
            store,
            reports,
        }
    }

    pub(super) fn write(&mut self, mut writes: &[StoreWrite]) -> Result<(), StorageError> {
        loop {
            self.store.write_all(std::mem::take(&mut writes))?;
            let loaded = |group, stored| self.reports.loaded(group, stored);
            self.background.catch_up(&loaded)?;
            if !self.store.is_erasing() {
                return Ok(());
            }
        }
    }

    /// `close` waits for the background work, which therefore needs a thread at last.
    pub(super) fn end(self, close: fn(Store)) {
        std::thread::scope(|scope| {
            scope.spawn(|| self.background.run(|_, _| {}));
            close(self.store);
        });
    }
}
