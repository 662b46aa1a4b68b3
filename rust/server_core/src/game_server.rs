//! What a server and the supervisor of its game servers tell each other.

use serde::{Deserialize, Serialize};
use synced_protocol::{game_server::Ticket, message::Game};

use crate::gateway::attempts::Requester;

/// A room on this server that has or awaits a game server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GameServerDemand {
    /// The room and its key.
    pub ticket: Ticket,
    /// The room's game.
    pub game: Game,
    /// Who has created the room, or `None` for an operator.
    pub creator: Option<Requester>,
    /// Whether this server leads the room.
    pub leads: bool,
    /// Whether this server leads the room, and no game server is connected to any of its servers.
    pub is_missing: bool,
}

/// The state of a game server that this server supervises, for operators.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = GameServer))]
pub struct GameServerStatus {
    /// The room's code, or `default`.
    pub room: String,
    /// One of `starting`, `running`, `stopping`, `restarting`, `crash loop` and `over the limit`.
    pub state: String,
    /// The number of crashes and hangs since the game server last ran stably.
    pub failures: u32,
}
