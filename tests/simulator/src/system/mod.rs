//! The system under test: servers, players, and an oracle that predicts the effects of their log.

pub mod full;
pub mod raft;

use bytes::Bytes;
use synced_consensus::{Consensus, RaftConfig};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, ServerId},
    link::Logic,
    peer::PeerLogic,
    room::RoomCode,
    store::{RaftEntry, StoredGroup},
    time::Micros,
};

use synced_server_core::ServerCounters;
use synced_testbed::Random;
use synced_world::World;

use crate::{
    bank::customer::Customer,
    views::{History, Witness},
};

/// The Raft group of the session's log.
pub const GROUP: GroupId = GroupId(0);

/// The id of an operation that a player proposed, unique in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Op(pub u64);

/// A kind of cluster with its players.
pub trait SystemUnderTest {
    /// A server's logic.
    type Server: PeerLogic;
    /// A client's logic, and the player that uses it.
    type Player: Player;
    /// The reference model of the log.
    type Oracle: Oracle;

    /// Starts a server with the contents of its disk.
    ///
    /// # Errors
    /// Returns an error if the server cannot start.
    fn server(&self, boot: ServerBoot) -> Result<Self::Server, String>;
    /// A player that has not connected yet.
    fn player(&self, boot: PlayerBoot) -> Self::Player;
    /// The oracle before the first entry.
    fn oracle(&self) -> Self::Oracle;
    /// The last applied index of a server.
    fn applied(server: &Self::Server) -> LogIndex;
    /// The digest of a server's state at its last applied index.
    fn digest(server: &Self::Server) -> u64;
    /// A server's Raft state.
    fn consensus(server: &Self::Server) -> &Consensus;

    /// Returns the group of a room that a server knows, and the room's world if it is loaded.
    fn room(_server: &Self::Server, _code: RoomCode) -> Option<(GroupId, Option<&World>)> {
        None
    }
    /// Returns the counters of a server's process, if the system has them.
    fn counters(_server: &Self::Server) -> ServerCounters {
        ServerCounters::default()
    }
    /// Returns whether a server reports that a membership change is in progress.
    fn is_changing_members(_server: &Self::Server) -> bool {
        false
    }
    /// A server's session time, if the system has one.
    fn session_time(server: &Self::Server, now: Micros) -> Option<Micros>;
    /// Tells a server the time of its wall clock, if the system uses it.
    fn notice_wall_clock(_server: &mut Self::Server, _now: Micros, _wall: Micros) {}
    /// Returns whether a server accepts players at local time `now`.
    fn serves(server: &Self::Server, now: Micros) -> bool {
        Self::consensus(server).holds_lease(GROUP, now)
    }
    /// Requests a graceful stop.
    fn begin_stop(server: &mut Self::Server, now: Micros);
    /// Whether a player's frame is a join request.
    fn is_join_request(frame: &[u8]) -> bool;
}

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

/// The parameters of a starting server.
#[derive(Debug)]
pub struct ServerBoot {
    /// The configuration of Raft.
    pub consensus: RaftConfig,

    /// The contents of the disk.
    pub groups: Vec<StoredGroup>,
    /// Wall-clock time minus local time.
    pub wall_offset: Micros,
    /// The local time.
    pub now: Micros,
}

/// The parameters of a new player.
#[derive(Debug)]
pub struct PlayerBoot {
    /// The player's number, which is unique in a run.
    pub number: u64,
    /// The seed of the client.
    pub seed: u64,
    /// The workload, if the player uses the bank.
    pub customer: Option<Customer>,
}

/// A player: a client, and a random workload in place of the game.
pub trait Player: Logic {
    /// Performs one action if possible. Returns `true` if the player proposed an operation, using
    /// the id `op`.
    fn act(&mut self, now: Micros, op: Op, random: &mut Random) -> bool;
    /// Leaves the session.
    fn leave(&mut self, now: Micros);
    /// The next new observation.
    fn poll_observation(&mut self) -> Option<Observation>;
    /// Returns the log index and the digest of the player's state, if the player has one.
    fn view(&self) -> Option<(LogIndex, u64)>;
    /// Returns the player's estimate of session time at local time `now`.
    fn session_time(&self, now: Micros) -> Option<Micros>;
    /// The number of unresolved proposals.
    fn pending(&self) -> usize;
    /// Returns the witness and the replica of a player who sees only part of the world.
    fn witness(&self) -> Option<(&Witness, Option<&World>)> {
        None
    }
    /// Like [`Self::witness`].
    fn witness_mut(&mut self) -> Option<(&mut Witness, Option<&World>)> {
        None
    }
    /// Returns the workload of a player who uses the bank, and makes no other observations.
    fn customer(&self) -> Option<&Customer> {
        None
    }
    /// Like [`Self::customer`].
    fn customer_mut(&mut self) -> Option<&mut Customer> {
        None
    }
}

/// An observation of a player.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Observation {
    /// The player has joined or resumed, with the state at this index.
    Joined {
        /// The index.
        index: LogIndex,
    },
    /// An entry was committed.
    Confirmed {
        /// The log index.
        index: LogIndex,
        /// The operation, if this player proposed it.
        own: Option<Op>,
        /// The entry's timestamp, if the system has timestamps.
        timestamp: Option<HlcTimestamp>,
    },
    /// A proposal of this player was resolved while the player was disconnected. Its effect, if
    /// any, is part of the current state.
    Settled(Op),
    /// A proposal of this player was rejected.
    Rejected(Op),
    /// A call, which every player receives once, was executed.
    Called(Op),
}

/// The test oracle: a reference model that predicts the effect of each committed entry.
pub trait Oracle {
    /// Reads the timestamp from an entry's data, if the system has timestamps.
    #[must_use]
    fn timestamp(_data: &[u8]) -> Option<HlcTimestamp> {
        None
    }

    /// Returns all states of the world, if players see only parts of it.
    fn history(&self) -> Option<&History> {
        None
    }

    /// Applies a committed entry.
    fn apply(&mut self, entry: &RaftEntry) -> EntryEffect;
}

/// The effect of an entry.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct EntryEffect {
    /// The operation, if a player proposed it.
    pub op: Option<Op>,
    /// Whether the operation took effect.
    pub applied: bool,
    /// Whether the player's previous proposal was skipped.
    pub skips: bool,

    /// The digest of a server's state after the entry.
    pub digest: u64,
    /// The digest of a player's view after the entry.
    pub view: u64,
}
