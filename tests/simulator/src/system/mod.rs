//! The system under test: servers, players, and an oracle that predicts the effects of their log.

mod boot;
mod observation;
mod oracle;
mod player;
mod workload;

use bytes::Bytes;
use synced_protocol::id::{GroupId, ServerId};

pub use boot::{PlayerBoot, ServerBoot, System};
pub use observation::{Observation, Op, is_join_request};
pub use oracle::{EntryEffect, WorldOracle};
pub use player::Player;

/// The Raft group of the session's log.
pub const GROUP: GroupId = GroupId(0);

/// An admin request, in the servers' JSON format.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(tag = "do", rename_all = "lowercase")]
pub enum AdminRequest {
    /// Transfers the leadership.
    Transfer,
    /// Adds servers as voters.
    Add {
        /// The servers.
        servers: Vec<AddedServer>,
    },
    /// Removes servers.
    Remove {
        /// The servers.
        servers: Vec<ServerId>,
    },
}

/// A server to add.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct AddedServer {
    /// The server's id.
    pub server: ServerId,
    /// The address for peers.
    pub peer: String,
    /// The address for players.
    pub players: String,
}

impl AdminRequest {
    /// Encodes the request.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        serde_json::to_vec(self).unwrap_or_default().into()
    }
}
