//! Compares physics replication by `SyncedNode` and by Godot's `MultiplayerSynchronizer`, where the
//! host simulates everything. Four players push over towers of 200 crates with hands and balls,
//! under the same bad network conditions.
//!
//! | Part | Role |
//! |---|---|
//! | [`measure`] | runs the scenario once with one replication method |
//! | `crates_session` | the players and their relays |
//! | [`recording`] | each player's state in each physics tick |
//! | [`touches`], [`agreement`], [`falls`] | the metrics computed from the recordings |

pub mod agreement;
mod crates_session;
pub mod falls;
mod measurement;
pub mod recording;
pub mod touches;

pub use measurement::{AfterKill, PhysicsMeasurement, Rest, measure};

/// How the crates are replicated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sharing {
    /// By `SyncedNode`, through a dedicated server.
    SyncedNode,
    /// By `MultiplayerSynchronizer`; the first player hosts.
    MultiplayerSynchronizer,
}

impl Sharing {
    /// Returns the name shown in tables.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::SyncedNode => "SyncedNode",
            Self::MultiplayerSynchronizer => "MultiplayerSynchronizer",
        }
    }

    /// The scene in `tests/godot/physics/things`.
    const fn scene(self) -> &'static str {
        match self {
            Self::SyncedNode => "synced_crates",
            Self::MultiplayerSynchronizer => "built_in_crates",
        }
    }
}
