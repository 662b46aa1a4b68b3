//! A file that one thread appends to and any thread can sync.

use std::{
    fs::File,
    path::PathBuf,
    sync::atomic::{AtomicU64, Ordering},
};

use crate::{
    disk::{create, during, sync_folder, write_at},
    error::StorageResult,
};

#[derive(Debug)]
pub(crate) struct LogFile {
    file: File,
    path: PathBuf,
    /// In bytes.
    len: AtomicU64,
    /// The number of bytes that are synced.
    synced: AtomicU64,
}

impl LogFile {
    /// Creates an empty file.
    pub(crate) fn create(path: PathBuf) -> StorageResult<Self> {
        Ok(Self {
            file: create(&path)?,
            path,
            len: AtomicU64::new(0),
            synced: AtomicU64::new(0),
        })
    }

    /// Appends bytes without syncing. Only one thread at a time may call this.
    pub(crate) fn append(&self, bytes: &[u8]) -> StorageResult<()> {
        let len = self.len.load(Ordering::Relaxed);
        during(write_at(&self.file, bytes, len), "write", &self.path)?;
        self.len.store(len + bytes.len() as u64, Ordering::Release);
        Ok(())
    }

    /// Syncs everything that was appended before this call.
    pub(crate) fn sync(&self) -> StorageResult<()> {
        let len = self.len.load(Ordering::Acquire);
        let synced = self.synced.load(Ordering::Acquire);
        if synced < len {
            during(self.file.sync_data(), "write", &self.path)?;
            if synced == 0 {
                self.path.parent().map_or(Ok(()), sync_folder)?;
            }
            self.synced.fetch_max(len, Ordering::Release);
        }
        Ok(())
    }

    /// The length in bytes.
    pub(crate) fn len(&self) -> u64 {
        self.len.load(Ordering::Acquire)
    }

    /// Whether the whole file is synced.
    pub(crate) fn is_synced(&self) -> bool {
        self.synced.load(Ordering::Acquire) == self.len.load(Ordering::Acquire)
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    /// A file that accepts every write and fails every sync.
    const UNSYNCABLE: &str = "/dev/null";

    #[test]
    fn a_file_is_synced_only_after_an_append() {
        let file = LogFile::create(UNSYNCABLE.into()).unwrap();
        file.sync().unwrap();
        file.append(b"a record").unwrap();
        assert!(!file.is_synced());
        let refused = file.sync().unwrap_err();
        assert!(refused.to_string().contains(UNSYNCABLE), "{refused}");
        assert!(!file.is_synced());
    }
}
