//! A display without a screen, with a hand for its mouse.

use std::path::{Path, PathBuf};

use crate::{Outcome, setup};

/// Fetches what `scripts/setup-display` tells of if it is not there, and returns its folder.
///
/// # Errors
/// When it cannot be fetched.
pub fn find() -> Outcome<PathBuf> {
    setup::path("setup-display")
}

/// The program that moves the mouse of a display, in the folder that [`find`] returns.
#[must_use]
pub fn mouse(display: &Path) -> PathBuf {
    display.join("programs/xdotool")
}
