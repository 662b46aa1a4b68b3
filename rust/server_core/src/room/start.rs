//! How a welcomed player gets the world.

/// What a player receives after its welcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Start {
    /// A snapshot, or a patch for the world that the player has.
    Snapshot,
    /// The updates that the player has missed.
    Resume,
}
