//! The JSON reports that the players and the server write on exit.

use std::{collections::BTreeMap, fs, path::Path};

use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;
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
    pub(crate) frame: FrameStats,
    pub(crate) transport: TransportStats,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ClientStats {
    pub(crate) capture: LatencyStats,
    pub(crate) relay: LatencyStats,
    pub(crate) publish: LatencyStats,
    pub(crate) confirm: LatencyStats,
    pub(crate) counters: ClientCounters,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ClientCounters {
    pub(crate) confirmed: u64,
    pub(crate) rejected: u64,
    pub(crate) live_received: u64,
    pub(crate) live_lost: u64,
    pub(crate) live_healed: u64,
    pub(crate) divergences: u64,
}

#[derive(Debug, Deserialize)]
pub(crate) struct FrameStats {
    pub(crate) apply: LatencyStats,
    pub(crate) time: LatencyStats,
}

#[derive(Debug, Deserialize)]
pub(crate) struct TransportStats {
    pub(crate) bytes_sent: u64,
    pub(crate) bytes_received: u64,
    pub(crate) packets_lost: u64,
}

/// The server's statistics.
#[derive(Debug, Deserialize)]
pub(crate) struct ServerStats {
    pub(crate) leader: LatencyStats,
    #[serde(rename = "server")]
    pub(crate) core: CoreStats,
}

#[derive(Debug, Deserialize)]
pub(crate) struct CoreStats {
    pub(crate) propagation: LatencyStats,
    pub(crate) counters: CoreCounters,
}

#[derive(Debug, Deserialize)]
pub(crate) struct CoreCounters {
    pub(crate) commits: u64,
    pub(crate) rejections: u64,
    pub(crate) players_joined: u64,
}

/// The latency of one stage.
#[derive(Debug, Clone, Copy, Deserialize)]
pub(crate) struct LatencyStats {
    pub(crate) count: u64,
    pub(crate) p50_us: u64,
    pub(crate) p99_us: u64,
}

impl Report {
    pub(crate) fn read(path: &Path) -> Outcome<Self> {
        let text = fs::read_to_string(path)
            .map_err(Failure::of(format!("the report {}", path.display())))?;
        let json = serde_json::from_str(&text)
            .map_err(|error| Failure::new(format!("{}: {error}", path.display())))?;
        parse(json, &format!("the report {}", path.display()))
    }

    /// Returns how often the player performed an action.
    pub(crate) fn count(&self, action: &str) -> u64 {
        self.actions.get(action).copied().unwrap_or(0)
    }
}

impl ServerStats {
    pub(crate) fn parse(json: Value) -> Outcome<Self> {
        parse(json, "the server's statistics")
    }
}

fn parse<T: DeserializeOwned>(json: Value, what: &str) -> Outcome<T> {
    serde_json::from_value(json)
        .map_err(|error| Failure::new(format!("cannot parse {what}: {error}")))
}
