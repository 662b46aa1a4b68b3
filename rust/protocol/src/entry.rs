//! The state of a player and of a node, as snapshots and updates carry it.

use serde::{Deserialize, Serialize};

use crate::{
    attachment::Attachment,
    bounded,
    id::{LogIndex, NodeId, PlayerId},
    identity::PlayerIdentity,
    mutation::Spawn,
    presence::Presence,
    short_text::Role,
    simulation::Simulator,
    versions::Since,
    view::{Audience, Location, Team},
    whereabouts::{Round, SceneKey, Whereabouts},
};

/// A player in the world.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerEntry {
    /// The id that the player has in this room.
    pub player: PlayerId,
    /// The display name.
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// Whether the player's game runs the server, or is a game server. Such a player is always the
    /// host, and has all permissions.
    pub hosts: bool,
    /// Whether the player has [`Access::Server`](crate::mutation::Access::Server) while it is the
    /// host.
    pub host_rights: bool,
    /// The identity, or `None` if the player has neither an account nor a device key.
    pub identity: Option<PlayerIdentity>,
    /// The roles from the player's signed token, at most [`MAX_ROLES`](crate::limits::MAX_ROLES).
    #[serde(deserialize_with = "bounded::list")]
    pub roles: Vec<Role>,
    /// The team that decides which team-only nodes the player sees.
    pub team: Team,
    /// How often a new client has taken the place of this player. It wraps around.
    pub returns: u8,
    /// Whether a moderator has muted the player's voice.
    pub is_muted: bool,
    /// Whether the player is at the game.
    #[serde(with = "Since::<22>")]
    pub presence: Presence,
    /// The player's level, or `None` until its game has reported it.
    pub whereabouts: Option<Box<Whereabouts>>,
}

impl PlayerEntry {
    /// Whether this is the room's [game server](crate::game_server), which is shown as no player.
    #[must_use]
    pub fn is_game_server(&self) -> bool {
        self.identity == Some(PlayerIdentity::GAME_SERVER)
    }
}

/// The current state of a node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeEntry {
    /// The node with its current parent, owner and values.
    pub spawn: Spawn,
    /// The version of each property.
    #[serde(deserialize_with = "bounded::list")]
    pub versions: Vec<LogIndex>,
    /// The player who simulates the node, if it is an unowned physics body.
    pub simulator: Simulator,
    /// The anchor below which the node was spawned, if it has been moved to another anchor since.
    pub moved_from: Option<NodeId>,
    /// The visibility, if it was changed at run time.
    pub audience: Option<Box<Audience>>,
    /// The last reported location.
    pub location: Option<Location>,
    /// Whether a player owns the node without having spawned, requested or accepted it.
    pub is_gift: bool,
    /// The round in which the node was spawned. It is the default if nobody was in any level.
    pub round: Round,
    /// What holds the node.
    pub attachment: Option<Box<Attachment>>,
    /// The player of the body's last confirmed touch, who may have left, or [`PlayerId::SERVER`].
    #[serde(with = "Since::<22>")]
    pub last_toucher: PlayerId,
}

/// What remains of a despawned authored node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    /// The node, which cannot be spawned again.
    pub node: NodeId,
    /// The level whose next round brings the node back, or [`SceneKey::NONE`].
    pub level: SceneKey,
}

impl From<NodeId> for Tombstone {
    fn from(node: NodeId) -> Self {
        Self {
            node,
            level: SceneKey::NONE,
        }
    }
}
