//! What a server reports about a room, and the copy of the world that follows those reports.

use std::{fmt, str::FromStr, sync::Arc};

use bytes::Bytes;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, GroupId, LogIndex},
    message::{Change, LiveEntry, LogEntry},
    replica,
    room::RoomCode,
    time::Micros,
    update::Update,
};
use synced_world::{ApplyOutcome, Effect, World};

/// A room's code, or `None` for the default room. It is displayed as the code or as `default`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RoomName(pub Option<RoomCode>);

impl fmt::Display for RoomName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(code) => code.fmt(f),
            None => f.write_str("default"),
        }
    }
}

impl FromStr for RoomName {
    type Err = <RoomCode as FromStr>::Err;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(Self(if text.trim().eq_ignore_ascii_case("default") {
            None
        } else {
            Some(RoomCode::from_pasted(text)?)
        }))
    }
}

/// An item of one room's feed.
#[derive(Debug, Clone)]
pub struct FeedEvent {
    /// The room's Raft group. Unlike its code, the group is never reused.
    pub room: GroupId,
    /// The name under which operators know the room.
    pub name: RoomName,
    /// What has happened in the room.
    pub item: FeedItem,
}

/// A step in the life of one server's replica of a room.
#[derive(Debug, Clone)]
pub enum FeedItem {
    /// A log entry was committed. The bytes are the encoded [`LogEntry`].
    Entry(LogIndex, Bytes),
    /// The world was replaced at this time, by a snapshot, a repair or a backup.
    World(Arc<World>, HlcTimestamp),
    /// Live data has arrived at this session time. It is reported only on request.
    Live(Micros, LiveData),
    /// The server has become the room's leader, or has ceased to be.
    Leads(bool),
    /// The server has removed the room from its memory.
    Unloaded {
        /// Whether the room no longer exists on any server.
        is_closed: bool,
        /// The size of the room's world.
        world_bytes: usize,
    },
}

impl FeedItem {
    /// Returns the memory that the item keeps in use, in bytes. An unloaded room counts for the
    /// copy of its world that a [`History`](crate::History) keeps.
    #[must_use]
    pub fn bytes(&self) -> usize {
        /// The item itself, its place in queues, and the headers of its allocations.
        const OVERHEAD_BYTES: usize = 128;
        OVERHEAD_BYTES
            + match self {
                Self::Entry(_, entry) => entry.len(),
                Self::World(world, _) => world.bytes(),
                Self::Unloaded { world_bytes, .. } => world_bytes + size_of::<Follower>(),
                Self::Live(_, LiveData::Value(value)) => value.memory_bytes(),
                Self::Live(_, LiveData::Hands(datagram)) => datagram.len(),
                Self::Leads(_) => 0,
            }
    }
}

/// Data of the live lane that a server has accepted.
#[derive(Debug, Clone)]
pub enum LiveData {
    /// The newest value of a streamed property.
    Value(Box<LiveEntry>),
    /// The samples of a player's trackers, as a relayed datagram.
    Hands(Bytes),
}

/// A copy of a room's world that applies the room's log.
#[derive(Debug, Clone, Default)]
pub struct Follower {
    world: World,
    time: HlcTimestamp,
    effects: Vec<Effect>,
}

impl Follower {
    /// Starts with the world that a room had at `time`.
    #[must_use]
    pub const fn new(world: World, time: HlcTimestamp) -> Self {
        Self {
            world,
            time,
            effects: Vec::new(),
        }
    }

    /// The world after the last entry.
    #[must_use]
    pub const fn world(&self) -> &World {
        &self.world
    }

    /// The timestamp of the last entry, or else the time of the initial world.
    #[must_use]
    pub const fn time(&self) -> HlcTimestamp {
        self.time
    }

    /// Applies an encoded log entry, and returns its results for someone who sees everything.
    /// Returns `None` if the entry changes nothing that a player could see: it may be damaged, a
    /// duplicate, rejected, or only of concern to the servers.
    pub fn apply(&mut self, index: LogIndex, entry: &[u8]) -> Option<Update> {
        self.apply_decoded(index, replica::decode(entry).ok()?)
    }

    pub(crate) fn apply_decoded(&mut self, index: LogIndex, mut entry: LogEntry) -> Option<Update> {
        self.time = entry.hlc;
        self.effects.clear();
        if let Change::BetweenRooms(record) = &entry.change {
            let part = self
                .world
                .apply_record(index, entry.hlc, entry.format, record, &mut self.effects)
                .ok()??;
            entry.change = Change::Transaction {
                player: part.rights.player,
                seq: ClientSeq(0),
                transaction: part.transaction,
            };
        } else if self.world.apply(index, &entry, &mut self.effects) != Ok(ApplyOutcome::Applied) {
            return None;
        }
        Some(self.world.results(entry, &self.effects)).filter(|update| !update.changes.is_empty())
    }

    /// Continues with a world that has replaced the room's. Returns whether it differs.
    pub fn replace(&mut self, world: &World, time: HlcTimestamp) -> bool {
        let state = |world: &World| (world.log_index(), world.digest());
        let differs = state(world) != state(&self.world);
        // At the same index, the time of the last entry is known, and all servers agree on it.
        if world.log_index() != self.world.log_index() {
            self.time = self.time.max(time);
        }
        self.world.clone_from(world);
        differs
    }
}
