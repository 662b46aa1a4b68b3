//! What a recovery keeps and loses.

use synced_events::RoomName;
use synced_protocol::{
    id::{GroupId, LogIndex, ServerId},
    intent::TransactionId,
    mutation::Rejection,
    time::Micros,
};

use crate::room::log::restore::RestoreError;

/// The recovery of one room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoomReport {
    /// The room's group.
    pub group: GroupId,
    /// The room's code.
    pub name: RoomName,
    /// The server whose copy was used. Without a readable copy, the room starts empty.
    pub source: Option<ServerId>,
    /// The last entry that is kept, by its old index. All earlier entries are kept too.
    pub kept: LogIndex,
    /// The session time of that entry.
    pub kept_until: Micros,
    /// Whether intact disks prove that the room had committed no later entry.
    pub is_complete: bool,
    /// The number of later entries that were found but undone, because they begin with a
    /// transaction of which another room has lost its part.
    pub undone: usize,
    /// The open transactions with other rooms whose part has now run, in that order.
    pub completed: Vec<TransactionId>,
    /// The open transactions with other rooms that were aborted.
    pub aborted: Vec<TransactionId>,
    /// The number of nodes in the recovered world.
    pub nodes: usize,
    /// The digest of the world after the whole remaining log.
    pub digest_before: u64,
    /// The digest of the recovered world. Only undone entries and completed parts make it differ.
    pub digest: u64,
}

/// A transaction that some rooms have run, while others have lost their parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartialTransaction {
    /// The id, which includes the time.
    pub id: TransactionId,
    /// The rooms that have run their parts.
    pub kept_in: Vec<RoomName>,
    /// The rooms that have lost their parts, except those that the directory has lost too.
    pub lost_in: Vec<RoomName>,
}

/// Why nothing was recovered.
#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    /// The rooms cannot be identified without the directory.
    #[error("no copy of the directory can be read; restore the service from a backup")]
    NoDirectory,
    /// A backup, or the files that were just written, do not hold the expected world.
    #[error("the data of room {0} is missing or damaged")]
    Damaged(RoomName),
    /// A snapshot cannot be decoded or encoded.
    #[error("invalid snapshot: {0}")]
    Snapshot(#[from] RestoreError),
    /// A committed part has failed, which indicates a bug.
    #[error("cannot complete {0}: {1}")]
    Part(TransactionId, Box<Rejection>),
}
