//! The JSON reports that the players write on exit.

use std::{collections::BTreeMap, fs, path::Path};

use serde::Deserialize;
use synced_harness::{Failure, Outcome};

/// A player's report.
#[derive(Debug, Deserialize)]
pub(crate) struct Report {
    pub(crate) is_at_rest: bool,
    /// The reason if the player's state has not settled.
    pub(crate) problem: String,
    pub(crate) digest: String,
    /// The code of the player's room.
    pub(crate) room: String,
    /// The name of the player who won the round of cards.
    pub(crate) winner: String,
    /// The side that won each point of table tennis while the player was present.
    pub(crate) tennis_points: Vec<usize>,
    /// The points of both sides on the board.
    pub(crate) tennis_score: [usize; 2],
    pub(crate) strokes: u32,
    /// The number of crates that have moved from their position in the tower.
    pub(crate) fallen_crates: u32,
    /// The number of fallen crates that the score mod has counted.
    pub(crate) score: u32,
    /// The distance that a ball traveled after its thrower had left.
    pub(crate) flown_on_meters: f64,
    pub(crate) actions: BTreeMap<String, u64>,
    /// The ownership changes of each mug, in the order in which the player saw them.
    pub(crate) ownership_changes: BTreeMap<String, Vec<(u32, u32)>>,
    /// The parent and properties of each node.
    pub(crate) tree: BTreeMap<String, String>,
    pub(crate) stats: PlayerStats,
}

#[derive(Debug, Deserialize)]
pub(crate) struct PlayerStats {
    pub(crate) client: ClientStats,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ClientStats {
    pub(crate) counters: ClientCounters,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ClientCounters {
    pub(crate) confirmed: u64,
    pub(crate) rejected: u64,
    pub(crate) divergences: u64,
}

impl Report {
    pub(crate) fn read(path: &Path) -> Outcome<Self> {
        let text = fs::read_to_string(path)
            .map_err(Failure::of(format!("the report {}", path.display())))?;
        serde_json::from_str(&text).map_err(|error| {
            Failure::new(format!(
                "cannot parse the report {}: {error}",
                path.display()
            ))
        })
    }

    /// Returns how often the player performed an action.
    pub(crate) fn count(&self, action: &str) -> u64 {
        self.actions.get(action).copied().unwrap_or(0)
    }
}
