//! Whether the player has taken the headset off, or is looking at something else.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

static IS_UNFOCUSED: AtomicBool = AtomicBool::new(false);
static IS_UNWORN: AtomicBool = AtomicBool::new(false);

/// Whether an OpenXR session exists that the player is not attending to.
pub(crate) fn is_unattended() -> bool {
    IS_UNFOCUSED.load(Relaxed) || IS_UNWORN.load(Relaxed)
}

pub(super) fn set_focused(is_focused: bool) {
    IS_UNFOCUSED.store(!is_focused, Relaxed);
}

pub(super) fn set_worn(is_worn: bool) {
    IS_UNWORN.store(!is_worn, Relaxed);
}

/// Handles the end of XR, after which the game may continue on a screen.
pub(super) fn reset() {
    set_focused(true);
    set_worn(true);
}
