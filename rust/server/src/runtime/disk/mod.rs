//! The disk behind the transport's driver. The driver's thread never waits for an `fsync`, nor for
//! another thread.
//!
//! With `Durability::Memory`, the driver writes to the store directly, which takes microseconds. A
//! slow write, such as a snapshot from the leader, goes to a writer thread, and so do all later
//! writes until it completes. With `Durability::Disk`, the writer thread performs all writes, in
//! batches. A background thread writes the snapshots that compact the log, and syncs the log if the
//! writes do not.

mod background;
mod disk_writer;
mod immediate;
mod report;
mod write_queue;

use std::{io, thread::JoinHandle, vec::Drain};

use synced_protocol::{id::GroupId, store::StoreWrite};
use synced_storage::Store;
use synced_transport::{Disk, DiskReports, WriteOutcome, clock};

use self::{
    disk_writer::DiskWriter,
    immediate::ImmediateDisk,
    report::{LoadResult, WriteReport, WriteResult},
};

/// A server's store.
#[derive(Debug)]
pub(crate) struct StoreDisk {
    state: DiskState,
}

#[derive(Debug)]
enum DiskState {
    /// The world is not persisted, so every write is complete at once.
    InMemory,
    Idle(Store),
    Begun(DiskWriter, JoinHandle<()>),
    Immediate(Box<ImmediateDisk>),
    Over,
}

impl StoreDisk {
    pub(crate) const fn new(store: Store) -> Self {
        Self {
            state: DiskState::Idle(store),
        }
    }

    /// Creates a disk that stores nothing, for a server that never unloads a room.
    pub(crate) const fn in_memory() -> Self {
        Self {
            state: DiskState::InMemory,
        }
    }

    fn start(
        &mut self,
        report: impl Fn(WriteResult) + Send + Sync + 'static,
        loaded: impl Fn(GroupId, LoadResult) + Send + 'static,
    ) {
        let report = WriteReport::new(report);
        let store = match std::mem::replace(&mut self.state, DiskState::Over) {
            DiskState::Idle(store) => store,
            other => return self.state = other,
        };
        match begin(store, &report, loaded) {
            Ok(state) => self.state = state,
            Err(error) => {
                report.send(Err(format!("cannot start a thread for the disk: {error}")));
            }
        }
    }
}

fn begin(
    mut store: Store,
    report: &WriteReport,
    loaded: impl Fn(GroupId, LoadResult) + Send + 'static,
) -> io::Result<DiskState> {
    let background = background::start(store.background(), report.clone(), loaded)?;
    let writer = DiskWriter::start(store, report.clone())?;
    Ok(DiskState::Begun(writer, background))
}

/// If closing fails, the next open treats the store as after a crash.
fn close(store: Store) {
    if let Err(error) = store.close() {
        tracing::error!("cannot close the store: {error}");
    }
}

impl Disk for StoreDisk {
    fn begin(&mut self, reports: DiskReports) {
        if clock::is_virtual() {
            self.state = match std::mem::replace(&mut self.state, DiskState::Over) {
                DiskState::Idle(store) => {
                    DiskState::Immediate(Box::new(ImmediateDisk::new(store, reports)))
                }
                other => other,
            };
            return;
        }
        let loads = reports.clone();
        self.start(
            move |ended| match ended {
                Ok(write) => reports.stored(write),
                Err(reason) => reports.failed(reason),
            },
            move |group, stored| loads.loaded(group, stored),
        );
    }

    fn write(&mut self, writes: Drain<'_, StoreWrite>) -> Result<WriteOutcome, String> {
        match &mut self.state {
            DiskState::InMemory => Ok(WriteOutcome::Already),
            DiskState::Begun(writer, _) => writer.write(writes),
            DiskState::Immediate(disk) => (disk.write(writes.as_slice()))
                .map(|()| WriteOutcome::Already)
                .map_err(|error| error.to_string()),
            DiskState::Idle(_) | DiskState::Over => {
                Err("the store is not open for writing".to_owned())
            }
        }
    }

    fn end(&mut self) {
        match std::mem::replace(&mut self.state, DiskState::Over) {
            DiskState::Idle(store) => close(store),
            DiskState::Begun(writer, background) => {
                if let Some(store) = writer.end() {
                    close(store);
                }
                // The thread does not panic.
                let _ = background.join();
            }
            DiskState::Immediate(disk) => disk.end(close),
            DiskState::InMemory | DiskState::Over => {}
        }
    }
}

#[cfg(test)]
mod tests;
