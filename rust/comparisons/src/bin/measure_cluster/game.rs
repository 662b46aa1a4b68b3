//! The game that the measured cluster serves.

use synced_tests::cluster::ClusterOptions;

/// The name and version of the game that the servers run.
pub(crate) const GAME: (&str, &str) = ("Measurements", "1");

pub(crate) fn options() -> ClusterOptions {
    ClusterOptions::new(GAME.0, GAME.1)
}
