//! A disk in memory that can be slow or full.

use std::{
    sync::{Arc, Mutex},
    thread,
    vec::Drain,
};

use synced_protocol::store::StoreWrite;
use synced_transport::{Disk, DiskReports, WriteOutcome};

/// How a [`MemoryDisk`] writes.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DiskBehavior {
    #[default]
    AtOnce,
    /// Completes writes in another thread.
    Later,
    /// Every write fails.
    Full,
    /// Every write fails in another thread.
    FullLater,
}

/// The writes that a disk has received. They remain readable after the disk is closed.
#[derive(Debug, Default)]
pub(crate) struct DiskContents {
    pub(crate) writes: Vec<StoreWrite>,
    pub(crate) ended: bool,
}

/// A disk that keeps its writes in memory.
#[derive(Default)]
pub(crate) struct MemoryDisk {
    pub(crate) behavior: DiskBehavior,
    pub(crate) contents: Arc<Mutex<DiskContents>>,
    reports: Option<DiskReports>,
}

impl MemoryDisk {
    pub(crate) fn at(behavior: DiskBehavior) -> Self {
        Self {
            behavior,
            ..Self::default()
        }
    }
}

impl Disk for MemoryDisk {
    fn begin(&mut self, reports: DiskReports) {
        self.reports = Some(reports);
    }

    fn write(&mut self, writes: Drain<'_, StoreWrite>) -> Result<WriteOutcome, String> {
        let id = writes.as_slice().last().unwrap().id;
        let reports = self.reports.clone().unwrap();
        if self.behavior != DiskBehavior::Full {
            self.contents.lock().unwrap().writes.extend(writes);
        }
        match self.behavior {
            DiskBehavior::AtOnce => return Ok(WriteOutcome::Already),
            DiskBehavior::Full => return Err("data/log: no space left".to_owned()),
            DiskBehavior::Later => drop(thread::spawn(move || reports.stored(id))),
            DiskBehavior::FullLater => {
                drop(thread::spawn(move || {
                    reports.failed("data/log: no space left".to_owned())
                }));
            }
        }
        Ok(WriteOutcome::Later)
    }

    fn end(&mut self) {
        self.contents.lock().unwrap().ended = true;
    }
}
