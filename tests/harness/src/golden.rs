//! The files in `tests/golden`, which pin the bytes of each protocol version and format.

use std::{
    env,
    path::{Path, PathBuf},
};

use crate::folder;

/// The variable that lets tests write the golden files that are missing.
const WRITE_VARIABLE: &str = "SYNCED_NODE_WRITE_GOLDEN";

/// Returns the path of a golden file or folder.
#[must_use]
pub fn path(name: &str) -> PathBuf {
    folder::repository().join("tests/golden").join(name)
}

/// Lets `write` create a golden file or folder that is missing.
///
/// # Panics
/// Panics if it is missing and `SYNCED_NODE_WRITE_GOLDEN` is not set, or if it was not created.
#[track_caller]
pub fn require(name: &str, write: impl FnOnce(&Path)) {
    let path = path(name);
    if !path.exists() && env::var_os(WRITE_VARIABLE).is_some() {
        write(&path);
    }
    assert!(
        path.exists(),
        "tests/golden/{name} is missing: run this test with {WRITE_VARIABLE}=1"
    );
}
