//! Requests that list, kick and ban players. Each server has its own players.

use std::{fmt, net::IpAddr, num::NonZeroU64};

use serde::{Deserialize, Serialize};

use super::{field::present, room_ref::RoomRef};
pub use crate::bans::Ban;

/// Selects players.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum Who {
    /// A player's id in its room.
    Player(u32),
    /// A display name, which must be unique in the room.
    Name(String),
    /// The subject of a player token.
    Account(String),
    /// All players in the network of this IP address.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    Address(IpAddr),
}

impl fmt::Display for Who {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Player(number) => write!(f, "player {number}"),
            Self::Name(text) | Self::Account(text) => f.write_str(text),
            Self::Address(address) => address.fmt(f),
        }
    }
}

/// Lists the connected players.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListPlayers {
    /// A room's code, or `default`. Defaults to all rooms.
    pub room: Option<String>,
}

/// A player, as the server that the player is connected to reports it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Player {
    /// The player's id in its room.
    pub player: u32,
    /// The name that the player has chosen. Escape it for display.
    pub name: String,
    /// The player's IP address.
    pub address: String,
    /// The player's roles in the session, such as `admin`.
    pub roles: Vec<String>,
    /// The room's code, or `default`.
    // Only the HTTP API writes `default`. Servers and `synced status` write null.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub room: Option<String>,
    /// The protocol version of the player's connection.
    pub protocol: u16,
    /// The release of the player's addon. Null if the addon is too old to name it.
    pub release: Option<String>,
    /// `synced status` leaves this out.
    #[serde(flatten, deserialize_with = "present")]
    #[cfg_attr(feature = "openapi", schema(inline, value_type = PlayerConnection))]
    pub connection: Option<PlayerConnection>,
}

/// The measurements of a player's connection.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PlayerConnection {
    /// The server that the player is connected to.
    // The HTTP API adds this when it merges the lists of all servers.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = u16, required = true))]
    pub server: Option<u16>,
    /// The smoothed round-trip time. The measurements are null in a connection's first second.
    pub round_trip_us: Option<u64>,
    /// The share of the packets to the player that were lost in the last second.
    pub loss_percent: Option<f64>,
    /// The UDP payload sent to the player in the last second.
    pub sent_bytes_per_second: Option<u32>,
    /// The UDP payload received from the player in the last second.
    pub received_bytes_per_second: Option<u32>,
}

/// Disconnects players, and optionally bans them.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Kick {
    /// An account or an address can be banned even if no such player is connected.
    pub who: Who,
    /// Defaults to the default room for an id or a name, and to all rooms otherwise.
    pub room: Option<String>,
    /// How long the player is banned from all rooms, in seconds.
    #[serde(default)]
    pub ban_s: u32,
    /// The text that the player is shown, of at most 1,000 characters.
    #[serde(default)]
    pub reason: String,
}

impl Kick {
    /// Returns the error message for a request that matches no player.
    #[must_use]
    pub fn no_match(&self) -> String {
        let who = &self.who;
        let place = self.room.as_ref().map(|room| format!("room {room}"));
        match (who, place) {
            (Who::Account(_) | Who::Address(_), place) => format!(
                "{who} has no player in {}: see `synced status --players`, or add --ban to keep \
                 its players out",
                place.as_deref().unwrap_or("any room")
            ),
            (_, Some(place)) => format!("{who} is not in {place}: see `synced status --players`"),
            (_, None) => format!(
                "{who} is not in the default room: name the player's room with --room, or use \
                 --account or --address"
            ),
        }
    }
}

/// One server's answer to a [`Kick`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Removal {
    /// The matching players of the server's rooms, including those on other servers.
    pub removed: Vec<RemovedPlayer>,
    /// The requested ban, if this server knows the player. The players then stay until [`AddBan`]
    /// has succeeded, so that a request that fails can be repeated.
    pub ban: Option<Ban>,
}

/// A player who was kicked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RemovedPlayer {
    /// The player's id in its room.
    pub player: u32,
    /// The name that the player has chosen. Escape it for display.
    pub name: String,
}

/// An active ban.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Ban))]
pub struct ActiveBan {
    /// The player, account or address, as it was named for the ban.
    pub who: String,
    /// The code of the room or `default`, for a ban by a host or a moderator. Null for all rooms.
    #[serde(default)]
    pub room: Option<String>,
    /// Selects this ban alone. In a room, it is the player's former id.
    #[serde(default)]
    pub id: String,
    /// What is refused: an `account`, an `address` or a `device`, or in a room the `player`.
    #[serde(default)]
    pub kind: String,
    /// The remaining time in seconds.
    pub remaining_s: u32,
    /// The text that the player is shown.
    pub reason: String,
}

/// The result of an [`AddBan`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Banned {
    /// Whether a ban was added. It is not if a longer one exists.
    pub banned: bool,
    /// The ban that is now in force.
    pub ban: ActiveBan,
}

/// Returns the one ban that a text selects.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FindBan {
    /// The `id` or the `who` of the ban, or an IP address.
    pub who: String,
}

/// Lists the bans by a room's hosts and moderators.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListRoomBans {
    /// The room, which need not be loaded.
    pub room: RoomRef,
}

/// Enters a ban in the directory. Each server removes the banned players when it applies the entry.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddBan {
    /// The ban of a [`Removal`]. It replaces a shorter one on the same account or network.
    pub ban: Ban,
}

/// Removes a ban from the directory.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LiftBan {
    /// The result of [`FindBan`].
    pub ban: Ban,
}

/// Lifts a ban by a room's host or moderator, and succeeds when it is repeated after the commit.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LiftRoomBan {
    /// The room, which need not be loaded.
    pub room: RoomRef,
    /// Identifies the request when it is repeated.
    pub key: NonZeroU64,
    /// The banned player's former id, identity or name.
    pub who: String,
}
