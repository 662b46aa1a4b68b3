//! The game that the measured cluster serves.

use synced_tests::cluster::ClusterOptions;

/// The game that the servers serve.
pub(crate) const GAME: (&str, &str) = ("Measurements", "1");

pub(crate) fn options() -> ClusterOptions {
    ClusterOptions::new(GAME.0, GAME.1)
}
