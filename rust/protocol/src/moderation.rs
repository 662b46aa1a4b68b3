//! Who may kick whom, and what a room remembers of kicks, mutes and departures.

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    id::PlayerId,
    identity::PlayerIdentity,
    message::{AccountHash, JoinKeyHash, NetworkHash, Refusal},
    room::RoomCode,
    short_text::{Reason, Role, ShortText},
    time::Micros,
};

/// The token role that may mute, kick and ban other players.
pub const MODERATOR_ROLE: &str = "moderator";
/// The longest ban from a room, in seconds: 30 days.
pub const MAX_BAN_S: u32 = 30 * 24 * 3_600;
/// The longest ban by a player of [`Rank::Host`] from a persistent or default room, in seconds.
pub const MAX_HOST_BAN_S: u32 = 3_600;
/// The maximum number of [`RoomBan`]s in one room.
pub const MAX_ROOM_BANS: usize = 256;
/// The maximum number of absent players whose [`Mute`] a room keeps.
pub const MAX_ABSENT_MUTES: usize = 256;
/// How long a player who has left can report, be reported and be banned.
pub const DEPARTURE_TIME: Micros = Micros::from_secs(180);
/// The maximum number of [`Departure`]s in one room. It exceeds the connections that four servers
/// accept from one address within [`DEPARTURE_TIME`].
pub const MAX_DEPARTURES: usize = 8_192;

/// A player's standing. A player may mute and kick those of a lower rank.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Rank {
    /// A player without special rights.
    Player,
    /// A host with host rights. Any player can get that role.
    Host,
    /// A player with [`MODERATOR_ROLE`].
    Moderator,
    /// The server, a hosting game or a game server.
    Server,
}

impl Rank {
    /// Returns the highest rank that applies to a player.
    #[must_use]
    pub fn of(hosts: bool, acts_as_server: bool, roles: &[Role]) -> Self {
        if hosts {
            Self::Server
        } else if roles.iter().any(|role| role.as_str() == MODERATOR_ROLE) {
            Self::Moderator
        } else if acts_as_server {
            Self::Host
        } else {
            Self::Player
        }
    }
}

/// The marks by which a room recognizes a client. Any one of them suffices.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientMarks {
    /// The session, which a client keeps when it resumes.
    pub key_hash: Option<JoinKeyHash>,
    /// The account or device.
    pub identity: Option<PlayerIdentity>,
    /// The network. [`NetworkHash::UNKNOWN`] matches nothing.
    pub network: NetworkHash,
}

impl ClientMarks {
    /// Whether both have a mark in common.
    #[must_use]
    pub fn matches(&self, other: &Self) -> bool {
        self.key_hash.is_some() && self.key_hash == other.key_hash
            || self.identity.is_some() && self.identity == other.identity
            || self.network != NetworkHash::UNKNOWN && self.network == other.network
    }
}

/// Keeps a client out of one room. Only servers know it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomBan {
    /// The client to refuse.
    pub target: ClientMarks,
    /// The rank of the player who has banned, or `None` for a kick, which bars only the session.
    pub by: Option<Rank>,
    /// The end, in session time.
    pub until: Micros,
    /// What the client is told.
    pub reason: Reason,
    /// The id that the player had, by which the ban is lifted.
    pub player: PlayerId,
    /// The start of the player's name, by which the operator finds the ban.
    pub name: ShortText<32>,
}

impl RoomBan {
    /// Whether an [`Unban`](crate::mutation::Mutation::Unban) by a player of `rank` ends this ban.
    #[must_use]
    pub fn is_lifted_by(&self, rank: Rank, player: Option<PlayerId>) -> bool {
        self.by.is_some_and(|by| by <= rank) && player.is_none_or(|player| player == self.player)
    }

    /// Returns the answer of `room` to the client, at the session time `now`.
    #[must_use]
    pub fn refusal(&self, now: Micros, room: Option<RoomCode>) -> Refusal {
        let (reason, minutes) = (
            self.reason.to_string(),
            self.until.since(now).0.div_ceil(60_000_000),
        );
        match self.by {
            None => Refusal::Removed { reason, minutes: 0 },
            Some(_) => Refusal::Banned {
                reason,
                minutes: minutes.try_into().unwrap_or(u32::MAX),
                room,
            },
        }
    }
}

/// What a ban or a report needs to know about a player, who may have left.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownPlayer {
    /// The id that the player has or had.
    pub id: PlayerId,
    /// The display name.
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// The account or device.
    pub identity: Option<PlayerIdentity>,
    /// The account, if the player has presented a token.
    pub account: Option<AccountHash>,
    /// The session.
    pub key_hash: JoinKeyHash,
    /// The network that the player has joined from.
    pub network: NetworkHash,
    /// The number of the oldest resume token that is still valid.
    pub token_used: u32,
    /// The rank without the host role, which passes to another player at a departure.
    pub rank: Rank,
}

/// A player who has left a room. Only servers know it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Departure {
    /// The player's last state.
    pub player: KnownPlayer,
    /// In session time.
    pub at: Micros,
}

/// Keeps a player silent in one room, also after it has joined again. Only servers know it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mute {
    /// The account or device. Without one, the mute ends when its player leaves.
    pub identity: Option<PlayerIdentity>,
    /// The highest rank that has muted the player.
    pub by: Rank,
    /// The session time of the mute, or of the player's last departure since.
    pub renewed_at: Micros,
}

impl Mute {
    /// The session time until which an absent player stays muted: as long as the longest ban of
    /// the same rank in a persistent room.
    #[must_use]
    pub fn until(&self) -> Micros {
        let seconds = match self.by {
            Rank::Player | Rank::Host => MAX_HOST_BAN_S,
            Rank::Moderator | Rank::Server => MAX_BAN_S,
        };
        self.renewed_at + Micros::from_secs(seconds.into())
    }
}

/// An item of a replica's snapshot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ModerationRecord {
    /// A recent departure. The earliest comes first.
    Departure(Departure),
    /// A mute, with the last id of its player.
    Mute(PlayerId, Mute),
    /// The session time at which a player was last kicked out of the room.
    LastKick(Micros),
}
