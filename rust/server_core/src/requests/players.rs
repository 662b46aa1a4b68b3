//! Requests that list, kick and ban players. Each server has its own players and bans.

use std::{fmt, net::IpAddr};

use serde::{Deserialize, Serialize};

use super::field::present;
use crate::gateway::bans::Ban;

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
    /// The text that the player is shown.
    #[serde(default)]
    pub reason: String,
}

/// What a [`Kick`] has done on one server.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Removal {
    /// The matching players of the server's rooms, including those on other servers.
    pub removed: Vec<RemovedPlayer>,
    /// The new bans, which the other servers still need.
    pub bans: Vec<Ban>,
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

/// Lists a server's bans in the form that [`AddBans`] takes.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct GetBans {}

/// All bans of one server.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Bans {
    /// Some of them may have expired.
    pub bans: Vec<Ban>,
}

/// Adds bans that another server has returned.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddBans {
    /// They replace the bans on the same accounts or networks.
    pub bans: Vec<Ban>,
}

/// Lifts a ban.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Unban {
    /// The `who` of the ban, or an IP address.
    pub who: String,
}
