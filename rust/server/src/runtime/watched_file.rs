//! Notices when a file is replaced while the server runs.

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
    /// The time and size that it had last.
    seen: Option<(SystemTime, u64)>,
}

impl WatchedFile {
    pub(crate) const fn new(path: PathBuf) -> Self {
        Self { path, seen: None }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Whether it may have another content than at the last call, as it has at the first. A file that is missing may be about to be
    /// replaced, and has not changed yet.
    pub(crate) fn has_changed(&mut self) -> bool {
        match self.mark() {
            Ok(mark) => self.seen.replace(mark) != Some(mark),
            Err(_) => self.seen.is_none(),
        }
    }

    /// The same for a file that need not be there: it changes when it comes or goes, too.
    pub(crate) fn has_changed_or_gone(&mut self) -> bool {
        let mark = self.mark().ok();
        mem::replace(&mut self.seen, mark) != mark
    }

    fn mark(&self) -> io::Result<(SystemTime, u64)> {
        let mark = |file: Metadata| Ok((file.modified()?, file.len()));
        fs::metadata(&self.path).and_then(mark)
    }
}
