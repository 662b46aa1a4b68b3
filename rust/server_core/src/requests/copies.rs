//! Requests for one server's own copies of rooms, from which a backup of the service is made and
//! dead rooms are recovered. A *cut* is a session time: the state at a cut includes exactly the
//! entries whose timestamps are not later.

use serde::{Deserialize, Serialize};
use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId, Term},
    intent::TransactionId,
    store::Members,
    time::Micros,
};

/// Identifies the service, and reads the server's clock.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct GetService {}

/// A standalone server or a cluster at one instant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    /// The game of the default room.
    pub game: String,
    /// The version of that game.
    pub game_version: String,
    /// The [public name](crate::backup::key_id) of the service's secret.
    pub key_id: String,
    /// The instant, in session time.
    pub time: Micros,
}

/// Returns the secret with which the service hashes passwords, accounts and addresses.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct GetSecret {}

/// Makes the server keep the state that each room has at a cut, which should be in the future.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct HoldCut {
    /// The server releases it after a minute without requests.
    pub cut: Micros,
}

/// Frees the states that the server has kept for a cut.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ReleaseCut {
    /// The cut of the [`HoldCut`].
    pub cut: Micros,
}

/// Describes the server's copies of some groups, in the same order.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct GetCopies {
    /// The cut of the [`HoldCut`].
    pub cut: Micros,
    /// The server keeps the unloaded ones in memory until the next such request.
    pub groups: Vec<GroupId>,
}

/// What one server has of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CopyReport {
    /// The server has no usable copy.
    Absent,
    /// The room has been closed and deleted.
    Closed,
    /// The server waits for the cut, or for its disk.
    Waiting,
    /// The server has a copy.
    Held(CopyHead),
}

/// The position of a replica's log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyHead {
    /// The replica that has the copy.
    pub replica: ReplicaId,
    /// The term and the index of the last entry, which need not be committed.
    pub last: (Term, LogIndex),
    /// The members that the replica knows.
    pub members: Members,
    /// How the copy relates to the cut.
    pub relation: CutRelation,
}

/// How a copy relates to a cut.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CutRelation {
    /// The replica has kept its state when it passed the cut.
    Captured,
    /// All entries are committed, and none is after the cut. Another replica may have more.
    Before,
    /// The replica has entries that it does not know to be committed.
    Uncommitted,
    /// The replica has passed the cut without keeping its state, for example in a restart.
    After,
}

/// Returns the next few parts of a copy that [`GetCopies`] has just described.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct GetCopyParts {
    /// The cut of the [`HoldCut`].
    pub cut: Micros,
    /// A room, or the directory.
    pub group: GroupId,
    /// Whether the state includes the room's whole log, committed or not, regardless of the cut.
    pub is_salvage: bool,
    /// The number of parts that were already received.
    pub from: usize,
}

/// A section of a snapshot.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CopyParts {
    /// The parts, in hexadecimal.
    pub parts: Vec<String>,
    /// Whether these parts are the last.
    pub whole: bool,
}

/// Makes the server's copy of a room that has lost its majority the room's only member. The request
/// succeeds when it is repeated after the directory has learned of that.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RecoverRoom {
    /// The room's group.
    pub group: GroupId,
    /// The end of the copy's log. The server refuses if it has changed.
    pub last: (Term, LogIndex),
    /// The latest position that the room is known to have reached. The new log follows it.
    pub after: (Term, LogIndex),
    /// The digest that the recovered world must have.
    pub digest: u64,
    /// The open transactions of the copy that other rooms have run.
    pub committed: Vec<TransactionId>,
    /// The commits that this home has lost, each with the participants that still wait for it.
    pub lost: Vec<(TransactionId, Vec<GroupId>)>,
}
