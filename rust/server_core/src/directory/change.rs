//! The entries of the directory's log, and the parts of its snapshots.

use std::{fmt, num::NonZeroU64};

use serde::{Deserialize, Serialize};
use synced_protocol::{
    control::Message,
    id::{GroupId, ReplicaId, ServerId},
    maintenance::Maintenance,
    message::Game,
    room::{RoomCode, RoomFilter},
    time::Micros,
};

use super::{
    record::{CopyState, RoomRecord, RoomSettings, RoomStatus, ServerRecord},
    versions::GameReach,
};
use crate::{
    bans::Ban,
    reports::{ReportChange, ReportPart},
};

/// A change to the directory. Any server can submit one, and repeats it until it takes effect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum DirectoryChange {
    /// Adds or updates servers.
    SetServers(Vec<ServerRecord>),
    ForgetServer(ServerId),
    Open(Box<OpenRequest>),
    /// Adds a ban, in place of a shorter one on the same account or network.
    Ban(Box<Ban>),
    Unban(Box<Ban>),
    /// Records the session time of a visit that no report of players has shown.
    Visit(GroupId, Micros),
    /// Sets a room's target servers.
    Place {
        room: GroupId,
        target: Vec<ServerId>,
        is_pinned: bool,
    },
    /// Records that a server's copy of a room is unusable, or that the server has deleted it.
    SetDamaged {
        room: GroupId,
        server: ServerId,
        is_damaged: bool,
    },
    /// Records what a member has found by comparing its copy with the room's last report.
    SetCopy {
        room: GroupId,
        replica: ReplicaId,
        state: CopyState,
    },
    /// Hands a room to another version of its game, if it still has the version `from`.
    SetVersion {
        room: GroupId,
        from: String,
        to: String,
    },
    /// Sets the game of a cluster's default room.
    SetDefaultGame(Game),
    Announce(Maintenance),
    /// Closes a room.
    Close {
        room: GroupId,
        /// The end of the room's seal, in session time. A later entry has no effect, because the
        /// room may have taken part in a transaction since.
        until: Micros,
        /// Whether a room that has reported players stays, because the sender may be a deposed
        /// leader.
        only_if_empty: bool,
    },
    Report(GroupId, RoomStatus),
    PlayerReports(ReportChange),
    /// Stores only the entry's time.
    RecordTime,
    /// Has every server remove the history of all groups from its disk. The number tells the
    /// requester that this has taken effect. From format 24 on.
    EraseHistory(NonZeroU64),
    /// Sets the key of accounts' identities, unless an earlier change exists. From format 24 on.
    Found(AccountKey),
}

/// The secret with which a service derives the identities of accounts. It is in the directory, so
/// that every backup has it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AccountKey(pub(crate) [u8; 32]);

impl fmt::Debug for AccountKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("AccountKey(secret)")
    }
}

/// A request to find or create a room. It contains all that the decision depends on, so every
/// server reaches the same result.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct OpenRequest {
    pub(crate) search: RoomSearch,
    pub(crate) reach: GameReach,
    /// The servers that are down. Quick match skips the rooms that need them.
    pub(crate) down: Vec<ServerId>,
    /// The room to create if the search finds none. A code that is taken is replaced.
    pub(crate) settings: RoomSettings,
    /// The servers that can take a new room. An empty list forbids creating one.
    pub(crate) servers: Vec<ReplicaId>,
    pub(crate) rooms_max: u32,
    pub(crate) rooms_per_creator_max: u32,
}

/// The existing room that satisfies an [`OpenRequest`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum RoomSearch {
    None,
    ByName,
    ByFilter {
        filter: RoomFilter,
        /// Whether the room must have the size of the one that would be created.
        has_size: bool,
    },
    /// Like [`Self::ByName`], but any typed form of the name matches. From format 24 on.
    LikeName,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct DirectoryEntry {
    /// The session time at which the leader appended the entry.
    pub(crate) at: Micros,
    pub(crate) change: DirectoryChange,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum DirectoryPart {
    Head {
        time: Micros,
        next_room: GroupId,
        servers: Vec<ServerRecord>,
        closed: Vec<RoomCode>,
        default_game: Option<Game>,
        maintenance: Option<Box<Maintenance>>,
    },
    Rooms(Vec<RoomRecord>),
    Bans(Vec<Ban>),
    Reports(Vec<ReportPart>),
    AccountKey(AccountKey),
}

impl Message for DirectoryChange {}
impl Message for DirectoryEntry {}
impl Message for DirectoryPart {}
