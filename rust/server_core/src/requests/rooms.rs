//! Requests that list, create, move and close rooms.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{field::present, room_ref::RoomRef};
use crate::health::RoomHealth;

/// Lists the rooms of the cluster but the default room, a page at a time.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListRooms {
    /// The `next` of the previous page, or 0 for the first page.
    #[serde(default)]
    pub from: u32,
}

/// Like [`ListRooms`], but waits until the server knows of no entry that its directory lacks.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ListCurrentRooms(pub ListRooms);

/// A part of the list of rooms.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RoomPage {
    /// The rooms, in the order of their creation.
    pub rooms: Vec<Room>,
    /// The `from` of the next page, or null on the last page.
    pub next: Option<u32>,
}

/// Returns a room's entry in the list.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GetRoom {
    /// The room to look up in the directory.
    pub room: RoomRef,
}

/// A room with its settings and its servers.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Room {
    /// The code with which players join, or `default` for the default room.
    pub code: String,
    /// The name that the room's creator has chosen, or an empty string. Escape it for display.
    pub name: String,
    /// The name of the game that the room's players must run.
    pub game: String,
    /// The version of that game.
    pub game_version: String,
    /// Whether players find the room in the list and by quick match.
    pub public: bool,
    /// Whether players need a password to join.
    pub has_password: bool,
    /// Whether the room stays open without players.
    pub persistent: bool,
    /// The number of a room that holds players' own data, and that nobody can join.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_room: Option<u16>,
    /// When the room was created, in RFC 3339. Null for the default room.
    pub created_at: Option<String>,
    /// When a player last joined or left, or a transaction last reached the empty room, to within a
    /// minute, in RFC 3339. Null if that has never happened, and for the default room.
    pub visited_at: Option<String>,
    /// An upper bound on the encoded size of the world, without its log, in steps of 1,000 bytes.
    pub size_bytes: u64,
    /// The number of players on all servers.
    pub players: u32,
    /// The number of players at which the room is full.
    pub players_max: u32,
    /// How long the place of an absent player is kept, in milliseconds, if the room has its own
    /// setting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resume_grace_ms: Option<u32>,
    /// The region whose servers should hold the room, or an empty string.
    pub region: String,
    /// The number of servers that should hold the room, at most those of the cluster.
    pub replicas: u8,
    /// The servers that hold the room.
    pub servers: Vec<u16>,
    /// The servers that should hold the room, the preferred leader first.
    pub target: Vec<u16>,
    /// The servers whose copy is unusable.
    pub damaged: Vec<u16>,
    /// The servers that hold the room or should, but have no current copy within reach.
    #[serde(default)]
    pub lacking: Vec<u16>,
    /// Whether the room has all its copies, and a majority. A backup leaves this out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<RoomHealth>,
    /// Only the HTTP API reports this, because the directory does not know it.
    #[serde(flatten, deserialize_with = "present")]
    #[cfg_attr(feature = "openapi", schema(inline, value_type = RoomActivity))]
    pub activity: Option<RoomActivity>,
    /// The properties for quick match: booleans, numbers and strings.
    pub properties: BTreeMap<String, Value>,
}

impl Room {
    /// Returns the directory's entry, which `synced rooms` prints and a backup file holds.
    #[must_use]
    pub fn without_activity(self) -> Self {
        Self {
            activity: None,
            ..self
        }
    }
}

/// What the leader of a room knows about it.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RoomActivity {
    /// Null while the room is not loaded or has no leader.
    pub leader: Option<u16>,
    /// The number of synced nodes. Null while `leader` is.
    pub nodes: Option<u64>,
}

/// Counts the players and nodes in each of these rooms that the server leads.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GetLedRooms {
    /// Codes, or `default`. Unknown rooms are skipped.
    pub rooms: Vec<String>,
}

/// The rooms that a server leads, by the codes of the request.
pub type LedRooms = BTreeMap<String, LedRoom>;

/// The present size of a room. The directory learns of its players late.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct LedRoom {
    /// The number of players on all servers.
    pub players: usize,
    /// The number of synced nodes.
    pub nodes: usize,
    /// See [`Room::size_bytes`].
    pub size_bytes: u64,
}

/// Creates a room.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CreateRoom {
    /// 32 random hexadecimal digits. A repeated request with the same key finds the same room.
    pub key: String,
    /// Boxed, because all other requests are much smaller.
    #[serde(flatten)]
    pub settings: Box<NewRoom>,
}

/// The settings of a new room. All are optional.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewRoom {
    /// Defaults to the game of the default room.
    pub game: Option<String>,
    /// Selects among several versions of the game that the server carries.
    pub game_version: Option<String>,
    /// Defaults to a random code.
    pub code: Option<String>,
    /// A name by which players can join the room.
    pub name: Option<String>,
    /// Whether players find the room in the list and by quick match. Defaults to false.
    pub public: Option<bool>,
    /// Without this, players need no password.
    pub password: Option<String>,
    /// Defaults to the server's `players_max`.
    pub players_max: Option<u32>,
    /// How long the place of an absent player is kept, in milliseconds, up to an hour. Defaults to
    /// the server's `resume_grace_ms`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resume_grace_ms: Option<u32>,
    /// Without this, the room closes when it has been empty for `rooms.close_after_ms`.
    pub persistent: Option<bool>,
    /// The region whose servers should hold the room.
    pub region: Option<String>,
    /// 1, 3 or 5.
    pub replicas: Option<u8>,
    /// The properties for quick match: booleans, numbers and strings.
    pub properties: Option<BTreeMap<String, Value>>,
    /// Makes this the room for players' data with this number. Only a restore needs this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_room: Option<u16>,
    /// Replaces a size, a number of replicas or a version that this server does not offer by the
    /// nearest one, instead of refusing it. Only a restore needs this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fit: bool,
}

/// The directory has confirmed a new room.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Created {
    /// The code with which players join.
    pub code: String,
}

/// Disconnects the players of a room, and deletes its world.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CloseRoom {
    /// Any room but the default room.
    pub room: RoomRef,
    /// Whether the room is closed at once, which gives up its open transactions.
    #[serde(default)]
    pub force: bool,
}

/// Moves a room to other servers.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Move {
    /// The servers that should hold the room, of which the first should lead.
    pub to: Vec<u16>,
}

/// Makes another of a room's servers its leader.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Transfer {
    /// The new leader. A request without it selects the most up-to-date voter.
    pub to: Option<u16>,
}

/// The answer to a [`Transfer`]. The transfer is complete once a repetition has `from` equal `to`.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Transferred {
    /// The leader when the request arrived. Null if that runs an earlier release.
    #[serde(default)]
    pub from: Option<u16>,
    /// The new leader.
    pub to: u16,
}

/// Returns the ticket of a room's game server.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GetTicket {
    /// A room whose game has game servers.
    pub room: RoomRef,
}

/// The credentials of a room's game server.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Ticket {
    /// The secret with which a game server enters its room.
    pub ticket: String,
}
