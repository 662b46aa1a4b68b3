//! Requests that repair, back up and restore the world of a room.

use std::num::NonZeroU64;

use serde::{Deserialize, Serialize};

use super::{players::Who, room_ref::RoomRef, rooms::Room};

/// Restores the despawned nodes of a room's scenes.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Respawn {
    /// Restores only the nodes at and below this path.
    pub below: Option<String>,
}

/// Despawns the nodes that certain players have spawned.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Despawn {
    /// The players may have left.
    pub who: Who,
}

/// Deletes state that the running game does not know.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct DeleteDormant {
    /// Deletes only the nodes at and below this path, or the scenes of the spawner there.
    pub path: Option<String>,
    /// Deletes the nodes at `path` although no scene rules show that the game lacks them.
    #[serde(default)]
    pub force: bool,
}

/// A [`Respawn`], a [`Despawn`] or a [`DeleteDormant`], which succeeds when it is repeated after
/// the commit.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Repair<T> {
    /// The room, which need not be loaded.
    pub room: RoomRef,
    /// Identifies the request when it is repeated.
    pub key: NonZeroU64,
    /// The other fields of the request.
    #[serde(flatten)]
    pub body: T,
}

/// The result of a repair.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeCount {
    /// The number of nodes that were restored, despawned or freed of dormant values.
    pub nodes: u64,
}

/// Returns the next few parts of a backup.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GetBackupParts {
    /// The number of parts that were already received. 0 starts a new backup.
    pub from: usize,
    /// The room whose world is saved.
    pub room: RoomRef,
}

/// A section of a backup.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct BackupParts {
    /// The backup, with only the parts of this section.
    #[serde(flatten)]
    pub backup: Backup,
    /// Whether these parts are the last.
    pub whole: bool,
}

/// The content of a backup file.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Backup {
    /// The name of the game. A room of another game refuses the backup.
    pub game: String,
    /// The last log entry that the backup includes.
    pub log_index: u64,
    /// The parts of the snapshot, in hexadecimal.
    pub parts: Vec<String>,
    /// The room's settings. Null for the default room.
    pub room: Option<Room>,
}

/// Restores one part of a backup.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestorePart {
    /// The number of the part, counted from 0.
    pub from: u32,
    /// The part, in hexadecimal.
    pub part: String,
    /// Whether the part completes the backup, which then replaces the world.
    pub last: bool,
    /// A room without players.
    pub room: RoomRef,
    /// The name of the backup's game, which must be the room's.
    pub game: Option<String>,
}
