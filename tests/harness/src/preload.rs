//! Libraries that change what the system tells a process, through `LD_PRELOAD`.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use crate::{Failure, Outcome, folder};

/// Compiles the C file at the repository's path `source` into `folder`, and returns the library.
///
/// # Errors
/// Fails if the compiler is missing or rejects the file.
pub fn build(source: &str, folder: &Path) -> Outcome<PathBuf> {
    let library = folder.join("preloaded.so");
    let status = Command::new("cc")
        .args(["-shared", "-fPIC", "-o"])
        .args([&library, &folder::repository().join(source)])
        .status()
        .map_err(Failure::of("cc"))?;
    if !status.success() {
        return Err(Failure::new(format!("cannot compile {source}")));
    }
    Ok(library)
}
