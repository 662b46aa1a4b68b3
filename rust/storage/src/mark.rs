//! The mark, a record that holds the number of the log's last acknowledged record. Like
//! PostgreSQL's `pg_control`, it also says whether the store is open, and in which boot of the
//! machine.
//!
//! The mark is overwritten in place, within one sector, so that it can be updated on a full disk
//! and is never torn.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use crate::{
    disk::{create, during, open, read, write_at},
    error::StorageResult,
    record::{Records, damage, put_record},
};

const MARK_FILE: &str = "mark";
const OPENED: &str = "opened in boot ";
const CLOSED: &str = "closed in boot ";

#[derive(Debug)]
pub(crate) struct Mark {
    file: File,
    path: PathBuf,
    /// The number of the last record whose writes were acknowledged.
    acknowledged: u64,
    /// Whether the store is open (or was not closed cleanly), followed by the machine's boot id.
    state: String,
    /// A reusable buffer for encoding the record.
    record: Vec<u8>,
}

impl Mark {
    /// Creates the mark of a new store.
    pub(crate) fn create(folder: &Path) -> StorageResult<Self> {
        let path = folder.join(MARK_FILE);
        Ok(Self {
            file: create(&path)?,
            path,
            acknowledged: 0,
            state: CLOSED.to_owned(),
            record: Vec::new(),
        })
    }

    pub(crate) fn open(folder: &Path) -> StorageResult<Self> {
        let path = folder.join(MARK_FILE);
        let (file, bytes) = (open(&path)?, read(&path)?);
        let record = Records::of(&bytes).next();
        let (acknowledged, state) = record.ok_or_else(|| damage(&path, 0))?;
        let state = String::from_utf8_lossy(state).into_owned();
        Ok(Self {
            file,
            path,
            acknowledged,
            state,
            record: Vec::new(),
        })
    }

    pub(crate) const fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.state.starts_with(CLOSED)
    }

    /// Whether the store was last opened in the machine's current boot. Always false on systems
    /// without boot ids.
    pub(crate) fn was_opened_in_this_boot(&self) -> bool {
        let boot = this_boot();
        !boot.is_empty() && self.state.strip_prefix(OPENED) == Some(&boot)
    }

    /// Marks the store as open and syncs the mark, so that a power loss can be detected.
    pub(crate) fn begin_run(&mut self, last: u64) -> StorageResult<()> {
        self.acknowledged = last;
        self.state = format!("{OPENED}{}", this_boot());
        self.write_and_sync()
    }

    /// Marks the store as closed and syncs the mark.
    pub(crate) fn end_run(&mut self) -> StorageResult<()> {
        self.state = self.state.replace(OPENED, CLOSED);
        self.write_and_sync()
    }

    /// Stores the number of the last acknowledged record, without syncing.
    pub(crate) fn acknowledge(&mut self, last: u64) -> StorageResult<()> {
        self.acknowledged = last;
        self.write()
    }

    fn write(&mut self) -> StorageResult<()> {
        self.record.clear();
        put_record(&mut self.record, self.acknowledged, |out| {
            out.extend_from_slice(self.state.as_bytes());
            Ok(())
        })?;
        during(write_at(&self.file, &self.record, 0), "write", &self.path)
    }

    fn write_and_sync(&mut self) -> StorageResult<()> {
        self.write()?;
        during(self.file.sync_all(), "write", &self.path)
    }
}

/// The id of the machine's current boot, or an empty string if the system has none.
fn this_boot() -> String {
    let id = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    id.trim().to_owned()
}
