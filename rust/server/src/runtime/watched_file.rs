//! Detects when a file is replaced while the server runs.

use std::{
    fs::{self, Metadata},
    io, mem,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// A file that an operator may replace.
#[derive(Debug)]
pub(crate) struct WatchedFile {
    path: PathBuf,
    /// The last seen modification time and size.
    seen: Option<(SystemTime, u64)>,
}

impl WatchedFile {
    pub(crate) const fn new(path: PathBuf) -> Self {
        Self { path, seen: None }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns whether the file may have changed since the last call. The first call returns true.
    /// A missing file counts as unchanged, since it may be in the middle of being replaced.
    pub(crate) fn has_changed(&mut self) -> bool {
        match self.mark() {
            Ok(mark) => self.seen.replace(mark) != Some(mark),
            Err(_) => self.seen.is_none(),
        }
    }

    /// Like [`has_changed`](Self::has_changed), but for an optional file: creation and deletion
    /// also count as changes.
    pub(crate) fn has_changed_or_gone(&mut self) -> bool {
        let mark = self.mark().ok();
        mem::replace(&mut self.seen, mark) != mark
    }

    fn mark(&self) -> io::Result<(SystemTime, u64)> {
        let mark = |file: Metadata| Ok((file.modified()?, file.len()));
        fs::metadata(&self.path).and_then(mark)
    }
}
