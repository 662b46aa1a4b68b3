//! The requests of operators, and their errors.

use std::{fmt, net::IpAddr};

use serde::{Deserialize, Serialize};

/// A request, as a JSON object whose field `do` names the variant.
#[derive(Debug, Deserialize)]
#[serde(tag = "do", rename_all = "lowercase", deny_unknown_fields)]
pub(super) enum Request {
    Status,
    /// Transfers leadership to a server, or to the most up-to-date voter.
    Transfer {
        to: Option<u16>,
    },
    /// Redirects this server's players, and accepts no new ones until it is restarted.
    Drain,
    /// Lists the players who are connected to this server.
    Players,
    /// Removes players, and bans them for `ban_s` seconds. The players are sent the reason.
    Kick {
        who: Target,
        ban_s: u64,
        reason: String,
    },
    Unban {
        who: String,
    },
    /// Restores the despawned nodes of the scenes: all, or those at and below a path.
    Respawn {
        below: Option<String>,
    },
    /// Despawns the nodes that certain players have spawned.
    Despawn {
        who: Target,
    },
    /// Returns the parts of a backup, starting at part `from`.
    Backup {
        from: usize,
    },
    Add {
        servers: Vec<NewServer>,
    },
    Remove {
        servers: Vec<u16>,
    },
}

/// A server to add to the cluster.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewServer {
    pub(super) server: u16,
    /// The address that other servers connect to, as `host:port`.
    pub(super) peer: String,
    /// The address that players connect to, as `host:port`.
    pub(super) players: String,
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
    /// Set if the request should be retried: the leader's id, or null while there is no leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) leader: Option<Option<u16>>,
    /// The address at which the leader accepts other servers and operators.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) leader_address: Option<String>,
}

impl RequestError {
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
            leader: None,
            leader_address: None,
        }
    }
}
