//! A player in the session.

use synced_protocol::{
    id::{ClientSeq, PlayerId},
    identity::PlayerIdentity,
    message::{Admission, JoinKeyHash, NetworkHash, PlayerEntry},
    moderation::{ClientMarks, KnownPlayer, Rank},
    presence::Presence,
    short_text::Role,
    versions::Format,
    view::Team,
    whereabouts::{Round, Whereabouts},
};

use crate::{digest, leaky_bucket::TouchBucket};

/// A player in the session.
#[derive(Debug, Clone)]
pub struct Player {
    pub(crate) name: String,
    pub(crate) hosts: bool,
    pub(crate) host_rights: bool,
    pub(crate) identity: Option<PlayerIdentity>,
    pub(crate) roles: Vec<Role>,
    pub(crate) team: Team,
    pub(crate) returns: u8,
    pub(crate) is_muted: bool,
    pub(crate) presence: Presence,
    pub(crate) whereabouts: Option<Box<Whereabouts>>,
    pub(crate) key_hash: JoinKeyHash,
    pub(crate) admission: Option<Admission>,
    pub(crate) token_used: u32,
    pub(crate) network: NetworkHash,
    pub(crate) last_seq: ClientSeq,
    pub(crate) last_spawn_counter: u32,
    pub(crate) touched: TouchBucket,
}

impl Player {
    /// Whether this player, as the host, has ordered the end of a round.
    pub(crate) fn has_ordered(&self, round: Round) -> bool {
        (self.hosts || self.host_rights)
            && self
                .whereabouts()
                .is_some_and(|report| report.destination.ends == round)
    }

    pub(crate) fn new(
        entry: &PlayerEntry,
        key_hash: JoinKeyHash,
        admission: Option<Admission>,
    ) -> Self {
        Self {
            name: entry.name.clone(),
            hosts: entry.hosts,
            host_rights: entry.host_rights,
            identity: entry.identity,
            roles: entry.roles.clone(),
            team: entry.team,
            returns: entry.returns,
            is_muted: entry.is_muted,
            presence: entry.presence,
            whereabouts: entry.whereabouts.clone(),
            key_hash,
            admission,
            token_used: 0,
            network: NetworkHash::UNKNOWN,
            last_seq: ClientSeq::default(),
            last_spawn_counter: 0,
            touched: TouchBucket::default(),
        }
    }

    pub(crate) fn hash(&self, id: PlayerId) -> u64 {
        digest::hash_player(&self.entry(id), Format::NEWEST)
    }

    pub(crate) fn known_as(&self, id: PlayerId) -> KnownPlayer {
        KnownPlayer {
            id,
            name: self.name.clone(),
            identity: self.identity,
            account: self.admission.map(|admission| admission.account),
            key_hash: self.key_hash,
            network: self.network,
            token_used: self.token_used,
            rank: Rank::of(self.hosts, false, &self.roles),
        }
    }

    /// Returns the player's entry for snapshots and the log.
    #[must_use]
    pub fn entry(&self, id: PlayerId) -> PlayerEntry {
        PlayerEntry {
            player: id,
            name: self.name.clone(),
            hosts: self.hosts,
            host_rights: self.host_rights,
            identity: self.identity,
            roles: self.roles.clone(),
            team: self.team,
            returns: self.returns,
            is_muted: self.is_muted,
            presence: self.presence,
            whereabouts: self.whereabouts.clone(),
        }
    }

    /// The display name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether the player's game runs the server or is a game server, which gives it all
    /// permissions.
    #[must_use]
    pub const fn hosts(&self) -> bool {
        self.hosts
    }

    /// What a ban recognizes a present player by. The ban of a network stops only new players.
    #[must_use]
    pub const fn marks(&self) -> ClientMarks {
        ClientMarks {
            key_hash: Some(self.key_hash),
            identity: self.identity,
            network: NetworkHash::UNKNOWN,
        }
    }

    /// The identity, or `None` if the player has neither an account nor a device key.
    #[must_use]
    pub const fn identity(&self) -> Option<PlayerIdentity> {
        self.identity
    }

    /// The roles from the player's signed token.
    #[must_use]
    pub fn roles(&self) -> &[Role] {
        &self.roles
    }

    /// The team that decides which team-only nodes the player sees.
    #[must_use]
    pub const fn team(&self) -> Team {
        self.team
    }

    /// How often a new client has taken the place of this player. It wraps around.
    #[must_use]
    pub const fn returns(&self) -> u8 {
        self.returns
    }

    /// Whether a moderator has muted the player's voice.
    #[must_use]
    pub const fn is_muted(&self) -> bool {
        self.is_muted
    }

    /// Whether the player is at the game.
    #[must_use]
    pub const fn presence(&self) -> Presence {
        self.presence
    }

    /// Whether the player's game is suspended or silent.
    #[must_use]
    pub fn is_absent(&self) -> bool {
        self.presence == Presence::Absent
    }

    /// The player's level, or `None` until its game has reported it.
    #[must_use]
    pub fn whereabouts(&self) -> Option<&Whereabouts> {
        self.whereabouts.as_deref()
    }

    /// Identifies the client when it retries its hello. Only servers know this value.
    #[must_use]
    pub const fn key_hash(&self) -> JoinKeyHash {
        self.key_hash
    }

    /// The network that the player connects from. Only servers know this value.
    #[must_use]
    pub const fn network(&self) -> NetworkHash {
        self.network
    }

    /// The stored claims of the player's signed token. Only servers know this value.
    #[must_use]
    pub const fn admission(&self) -> Option<Admission> {
        self.admission
    }

    /// The number of the newest resume token that the player is known to hold. Only servers know
    /// this value.
    #[must_use]
    pub const fn token_used(&self) -> u32 {
        self.token_used
    }

    /// The player's last proposal that was decided in the log. On a client, this only reflects
    /// entries after its snapshot.
    #[must_use]
    pub const fn last_seq(&self) -> ClientSeq {
        self.last_seq
    }

    /// The counter of the last node that the player spawned, or 0 if there is none. On a client,
    /// this only reflects entries after its snapshot.
    #[must_use]
    pub const fn last_spawn_counter(&self) -> u32 {
        self.last_spawn_counter
    }
}
