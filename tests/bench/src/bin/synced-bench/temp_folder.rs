//! A temporary folder for a measurement's files.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process,
};

use synced_harness::{Failure, Outcome};

/// A folder that is deleted on drop.
pub(crate) struct TempFolder {
    path: PathBuf,
}

impl TempFolder {
    pub(crate) fn new() -> Outcome<Self> {
        let path = env::temp_dir().join(format!("synced-bench-{}", process::id()));
        fs::create_dir_all(&path).map_err(|error| {
            Failure::new(format_args!("cannot create {}: {error}", path.display()))
        })?;
        Ok(Self { path })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TempFolder {
    fn drop(&mut self) {
        // Files that cannot be deleted are left to the system's cleanup.
        let _ = fs::remove_dir_all(&self.path);
    }
}
