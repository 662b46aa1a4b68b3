//! Converts between this game's global space and *shared space*, the space of the world root.
//!
//! The root's pose is cached for the main thread, because properties and bodies are read while the
//! session's state is not available. Nothing is converted while the root is at the global origin.

mod isometry;
mod property;
mod quantity;
pub(crate) mod root;

pub(crate) use self::{isometry::Isometry, property::SpatialProperty, quantity::Quantity};

/// Whether the game has already applied a shift to a value, given how far the value is from its
/// last known one, and how far it would be after the shift.
pub(crate) fn has_followed(error: f32, error_if_shifted: f32) -> bool {
    error < 0.5 * error_if_shifted
}
