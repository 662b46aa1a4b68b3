//! A virtual X display, and a tool that moves its mouse.

use std::path::{Path, PathBuf};

use crate::{Outcome, setup};

/// Runs `scripts/setup display`, which downloads the display if necessary, and returns its folder.
///
/// # Errors
/// Fails if the download fails.
pub fn find() -> Outcome<PathBuf> {
    setup::path("display")
}

/// Returns the path of the tool that moves the mouse. `display` is the folder that [`find`]
/// returns.
#[must_use]
pub fn mouse(display: &Path) -> PathBuf {
    display.join("programs/xdotool")
}
