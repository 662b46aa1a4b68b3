//! The entries of a recording.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use synced_protocol::{
    control::Message,
    message::{Game, LiveEntry},
    room::RoomCode,
    time::Micros,
    update::Update,
    versions::Format,
};
use synced_world::World;

/// Something that happened in a room.
#[derive(Debug, Clone)]
pub struct Entry {
    /// The session time.
    pub time: Micros,
    /// What happened.
    pub content: Content,
}

/// The content of an [`Entry`].
#[derive(Debug, Clone)]
pub enum Content {
    /// The first entry.
    Start(Description),
    /// The whole world. It is the second entry, and follows each interruption of the recording.
    Snapshot(Box<World>),
    /// The results of a commit.
    Update {
        /// The results, for someone who sees everything.
        update: Update,
        /// The digest that the room had afterwards.
        digest: u64,
        /// The format of that digest.
        format: Format,
    },
    /// A live value has arrived at the server.
    Value(LiveEntry),
    /// Samples of a player's trackers have arrived at the server, as a
    /// [relayed datagram](synced_protocol::live::Datagram::Down).
    Hands(Bytes),
    /// Time has passed.
    Tick,
    /// The last entry of a complete recording.
    End,
}

/// What a recording shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Description {
    /// The room's game. Its name is empty if the server accepts any game.
    pub game: Game,
    /// The room, or `None` for the default room.
    pub room: Option<RoomCode>,
    /// Whether live values and hands were recorded.
    pub has_live: bool,
}

impl Message for Description {}
