//! Detects when a file is replaced while the server runs.

use std::{
    fs::{self, File},
    io, mem,
    path::{Path, PathBuf},
    time::SystemTime,
};

use crate::exit::Failure;

/// A file that an operator may replace.
#[derive(Debug)]
pub(crate) struct WatchedFile {
    path: PathBuf,
    /// The last seen modification time and size, and whether the file could be opened. A change of
    /// permissions affects only the latter.
    seen: Option<(SystemTime, u64, bool)>,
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

    fn mark(&self) -> io::Result<(SystemTime, u64, bool)> {
        let file = fs::metadata(&self.path)?;
        // Opening a pipe would block.
        let is_readable = file.is_file() && File::open(&self.path).is_ok();
        Ok((file.modified()?, file.len(), is_readable))
    }
}

/// The outcome of the last attempt to load changed files. A failed attempt is repeated, because its
/// cause may pass while the files stay the same.
#[derive(Debug, Default)]
pub(super) struct Reload {
    warning: Option<String>,
}

impl Reload {
    /// Calls `load` if that is due, and logs a failure once. `what` names the files' content.
    pub(super) fn attempt<T>(
        &mut self,
        has_changed: bool,
        what: &str,
        load: impl FnOnce() -> Result<T, Failure>,
    ) -> Option<T> {
        if !has_changed && self.warning.is_none() {
            return None;
        }
        let previous = self.warning.take().filter(|_| !has_changed);
        let note = |failure| {
            let warning = format!("{failure}; keeping the previous {what}, and trying again");
            if previous.as_ref() != Some(&warning) {
                tracing::warn!("{warning}");
            }
            self.warning = Some(warning);
        };
        load().map_err(note).ok()
    }

    /// The text for `synced status`, while the last attempt has failed.
    pub(super) fn warning(&self) -> Option<String> {
        self.warning.clone()
    }
}
