//! The requests of operators, and their errors.

use std::{fmt, net::IpAddr};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::gateway::bans::Ban;

/// A request, as a JSON object whose field `do` names the variant. A field `room` holds a room's
/// code or `default`. Without it, the request concerns the default room.
#[derive(Debug, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum Request {
    Status,
    /// Lists the servers that this server knows, including itself.
    Members,
    /// Transfers leadership to a server, or to the most up-to-date voter.
    Transfer {
        to: Option<u16>,
        room: Option<String>,
    },
    /// Moves this server's players and rooms to other servers, until it is restarted.
    Drain,
    /// Lists the players who are connected to this server, in one room or in all.
    Players {
        room: Option<String>,
    },
    /// Removes players, and bans them for `ban_s` seconds. The players are sent the reason.
    Kick {
        who: Target,
        ban_s: u64,
        reason: String,
        room: Option<String>,
    },
    /// Lists the bans in the form that [`Request::Ban`] takes.
    Bans,
    /// Adds bans that another server has returned.
    Ban {
        bans: Vec<Ban>,
    },
    Unban {
        who: String,
    },
    /// Restores the despawned nodes of the scenes: all, or those at and below a path.
    Respawn {
        below: Option<String>,
        room: Option<String>,
    },
    /// Despawns the nodes that certain players have spawned.
    Despawn {
        who: Target,
        room: Option<String>,
    },
    /// Returns the parts of a backup, starting at part `from`.
    Backup {
        from: usize,
        room: Option<String>,
    },
    /// Restores part `from` of a backup, in hexadecimal, into an empty room.
    Restore {
        from: u32,
        part: String,
        last: bool,
        room: Option<String>,
        /// The name of the backup's game, which must be the room's.
        game: Option<String>,
    },
    /// Lists the rooms of the cluster, a page at a time.
    Rooms {
        #[serde(default)]
        from: u32,
    },
    /// Returns a room's entry in the list.
    Room {
        room: Option<String>,
    },
    /// Returns the numbers of players and nodes in each of these rooms that this server leads.
    Led {
        rooms: Vec<String>,
    },
    CreateRoom(Box<NewRoom>),
    CloseRoom {
        room: String,
        /// Whether the room is closed at once, which gives up its open transactions.
        #[serde(default)]
        force: bool,
    },
    /// Moves a room to these servers, of which the first should lead.
    MoveRoom {
        room: String,
        to: Vec<u16>,
    },
    /// Returns the ticket of a room's game server.
    Ticket {
        room: Option<String>,
    },
    Add {
        servers: Vec<NewServer>,
    },
    Remove {
        servers: Vec<u16>,
    },
}

/// A room to create.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewRoom {
    /// 32 random hexadecimal digits. A repeated request with the same key finds the same room.
    pub(super) key: String,
    pub(super) game: Option<String>,
    pub(super) game_version: Option<String>,
    pub(super) code: Option<String>,
    pub(super) name: Option<String>,
    pub(super) public: Option<bool>,
    pub(super) password: Option<String>,
    pub(super) players_max: Option<u32>,
    pub(super) persistent: Option<bool>,
    pub(super) region: Option<String>,
    pub(super) replicas: Option<u8>,
    pub(super) properties: Option<Map<String, Value>>,
}

/// A server to add to the cluster.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewServer {
    pub(super) server: u16,
    /// The address that other servers connect to, as `host:port`.
    pub(super) peer_address: String,
    /// The address that players connect to, as `host:port`.
    pub(super) players_address: String,
}

/// The players that a request refers to.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Target {
    Player(u32),
    /// A display name, which must be unique.
    Name(String),
    Account(String),
    /// All players in the network of this address.
    Address(IpAddr),
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Player(number) => write!(f, "player {number}"),
            Self::Name(text) | Self::Account(text) => f.write_str(text),
            Self::Address(address) => address.fmt(f),
        }
    }
}

/// The response to a request that failed.
#[derive(Debug, Serialize)]
pub(super) struct RequestError {
    /// The problem and its remedy.
    pub(super) error: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) kind: Option<ErrorKind>,
    /// Set if the request should be retried: the leader's id, or null while there is no leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) leader: Option<Option<u16>>,
    /// The address at which the leader accepts other servers and operators.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) leader_address: Option<String>,
}

/// The errors that a program may want to handle.
#[derive(Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ErrorKind {
    NotFound,
    Exists,
}

impl RequestError {
    pub(super) fn of_kind(kind: ErrorKind, error: String) -> Self {
        Self {
            kind: Some(kind),
            ..error.into()
        }
    }

    /// Creates an error that makes the operator's command retry the request.
    pub(super) fn temporary(error: &str) -> Self {
        Self {
            leader: Some(None),
            ..error.to_owned().into()
        }
    }
}

impl From<String> for RequestError {
    fn from(error: String) -> Self {
        Self {
            error,
            kind: None,
            leader: None,
            leader_address: None,
        }
    }
}

pub(super) const HAS_TRANSACTIONS: &str = "the room is finishing its transactions with other rooms: if one of those \
    has lost most of its servers, restart them or close that room first with --force";
