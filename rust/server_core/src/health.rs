//! The health of rooms, as operators see it. The directory and the default room count as rooms.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Serialize};
use synced_protocol::id::ReplicaId;

/// The name under which the directory is listed among the rooms.
pub const DIRECTORY_NAME: &str = "directory";
/// The number of rooms that a summary names in each state. It counts all of them.
pub const NAMED_ROOMS_MAX: usize = 10;

/// The health of one room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum RoomHealth {
    /// The room has all its copies.
    Healthy,
    /// The room has a majority, but a copy is unreachable, lost, damaged or outdated.
    Degraded,
    /// The room has no majority, and confirms nothing.
    Unavailable,
}

/// The rooms that are not healthy.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HealthSummary {
    /// The rooms that have a majority, but lack a copy.
    pub degraded: AffectedRooms,
    /// The rooms without a majority.
    pub unavailable: AffectedRooms,
}

/// Rooms that have a problem in common.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AffectedRooms {
    /// The number of rooms.
    pub count: usize,
    /// The ten oldest of them. Each is `directory`, `default` or a code.
    pub rooms: Vec<String>,
}

impl AffectedRooms {
    pub(crate) fn with(mut self, name: impl FnOnce() -> String) -> Self {
        self.count += 1;
        if self.rooms.len() < NAMED_ROOMS_MAX {
            self.rooms.push(name());
        }
        self
    }
}

impl fmt::Display for AffectedRooms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.rooms.join(", "))?;
        match self.count.saturating_sub(self.rooms.len()) {
            0 => Ok(()),
            more => write!(f, " and {more} more"),
        }
    }
}

impl HealthSummary {
    pub(crate) fn with(mut self, health: RoomHealth, name: impl FnOnce() -> String) -> Self {
        match health {
            RoomHealth::Healthy => {}
            RoomHealth::Degraded => self.degraded = self.degraded.with(name),
            RoomHealth::Unavailable => self.unavailable = self.unavailable.with(name),
        }
        self
    }
}

/// The servers that one server considers indispensable, and the knowledge behind that. It can be
/// outdated, so a decision needs the surveys of all servers.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct CopySurvey {
    /// Identifies this server together with its present disk.
    #[cfg_attr(feature = "openapi", schema(value_type = u64))]
    pub replica: ReplicaId,
    /// The `replica` of each server that is connected and can write, including this one.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<u64>))]
    pub live: Vec<ReplicaId>,
    /// Whether this server leads the directory.
    pub leads_directory: bool,
    /// The last entry of the directory that this server has applied.
    pub directory_index: u64,
    /// The number of this server's copies that are worse than the directory says.
    pub unreported: usize,
    /// By the id of a server, the rooms that have no majority of current copies without it.
    pub needed: BTreeMap<String, AffectedRooms>,
}
