//! Shards: logs that servers of a cluster write beside the session's log. All of them are merged
//! into one order.

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, ReplicaId, ServerId, Term},
};

/// An entry that concerns the order of the logs, and changes nothing in the world.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardChange {
    /// In the session's log: there is a shard for this server.
    Create {
        /// The server.
        server: ServerId,
        /// The replicas that vote at first.
        #[serde(deserialize_with = "bounded::list")]
        voters: Vec<ReplicaId>,
    },
    /// In the session's log: this server's shard belongs to the order from here on.
    Open {
        /// The server.
        server: ServerId,
    },
    /// In a shard: from here on it does not belong to the order, until it is opened again.
    Close,
    /// Nothing, but each log gets a later timestamp with each leader: closed timestamps are
    /// forgotten when all servers restart.
    Begin,
    /// In the session's log: a subtree is split off, or moves to another shard.
    Assign(Subtree),
    /// In the session's log: a subtree belongs to the one above it again, or to the session's log.
    Unassign {
        /// As [`Subtree::path`].
        #[serde(deserialize_with = "bounded::text")]
        path: String,
    },
}

/// A part of the scene tree whose changes go into the shard of one server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subtree {
    /// The path of its topmost node below the tree's root, such as `Main/Kitchen`. That node need
    /// not be synced.
    #[serde(deserialize_with = "bounded::text")]
    pub path: String,
    /// The server.
    pub server: ServerId,
    /// Why it is split off.
    pub reason: SplitReason,
}

/// Why a subtree is split off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SplitReason {
    /// Much changes in it. It is merged once it is idle.
    Load,
    /// Its topmost node [asks for it](crate::mutation::Policy::has_own_shard). It is merged once
    /// that node is gone.
    Scene,
    /// The operator wants it, on whichever server.
    Operator,
    /// The operator wants it on this server.
    Pinned,
}

/// Whether a server writes its shard.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriterState {
    /// It cannot, or must not.
    #[default]
    Unavailable,
    /// It would if it were given a subtree.
    Available,
    /// It does, and takes proposals of other servers.
    Writing,
}

/// What a server knows of the logs. It tells the others, who have to know which entries can still
/// come.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogReport {
    /// Whether the sender wants to know how the receiver's logs stand now.
    pub wants_answer: bool,
    /// Each log once.
    #[serde(deserialize_with = "bounded::list")]
    pub logs: Vec<LogState>,
}

/// What a server knows of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogState {
    /// The log.
    pub log: GroupId,
    /// The latest term of its Raft group.
    pub term: Term,
    /// The last entry, if the server leads the log.
    pub last_led: Option<LogIndex>,
    /// Up to when nothing comes any more.
    pub closed: ClosedTimestamp,
}

/// Every entry of a log after some index has a later timestamp.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClosedTimestamp {
    /// The index.
    pub index: LogIndex,
    /// The timestamp.
    pub hlc: HlcTimestamp,
}

/// A shard at some place in the order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardRecord {
    /// The server that it is for.
    pub server: ServerId,
    /// As in [`ShardChange::Create`].
    #[serde(deserialize_with = "bounded::list")]
    pub voters: Vec<ReplicaId>,
    /// Whether it belongs to the order.
    pub is_open: bool,
    /// Its last entry that has a place in the order.
    pub merged: LogIndex,
}

/// The Raft group of a server's shard. The session's log is group 0.
#[must_use]
pub const fn shard_of(server: ServerId) -> GroupId {
    GroupId(server.0 as u32)
}

/// The server that a shard is for.
#[must_use]
#[expect(
    clippy::cast_possible_truncation,
    reason = "it is the inverse of `shard_of`"
)]
pub const fn owner_of(shard: GroupId) -> ServerId {
    ServerId(shard.0 as u16)
}
