//! Messages that servers of a cluster store and exchange: log entries, snapshots of a replica, and live values.
//!
//! Each message starts with a version byte, since it is stored on disk, and versions differ during a rolling upgrade.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    bounded, control,
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, Term},
    message::{Admission, JoinKeyHash, LiveEntry, LivePose, LogEntry, NetworkHash, SnapshotPart},
    mutation::{Rejection, Transaction},
    shard::{LogReport, ShardRecord, Subtree, WriterState},
    short_text::Role,
    time::Micros,
};

/// The version of these messages.
pub const REPLICA_VERSION: u8 = 1;

/// A part of a replica's snapshot: first the world, then player records, then the end.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ReplicaPart {
    /// The world, as players receive it.
    World(SnapshotPart),
    /// State of players that only servers have.
    PlayerRecords {
        /// Ordered by player.
        #[serde(deserialize_with = "bounded::list")]
        players: Vec<PlayerRecord>,
    },
    /// The last part.
    End {
        /// The last player who ever joined.
        last_player: PlayerId,
        /// As [`PlayerRecord::touched_until`], for the bucket that all players share.
        touched_until: Micros,
        /// The digest of the whole replica, to detect errors.
        digest: u64,
    },
    /// Who has spawned which nodes and tombstones, except what the host has.
    Creators {
        /// Ordered by node.
        #[serde(deserialize_with = "bounded::list")]
        creators: Vec<(NodeId, NetworkHash)>,
    },
    /// How the logs of a cluster were merged so far, if there is more than one.
    Shards {
        /// The last entry of the session's log that has a place in the order.
        merged: LogIndex,
        /// How many changes of shards have one.
        from_shards: u64,
        /// Ordered by server.
        #[serde(deserialize_with = "bounded::list")]
        shards: Vec<ShardRecord>,
    },
    /// The subtrees that are split off. It follows [`Self::Shards`].
    Subtrees {
        /// Ordered by path.
        #[serde(deserialize_with = "bounded::list")]
        subtrees: Vec<Subtree>,
    },
}

/// What servers remember of a player to recognise retries and limit rates. Players do not receive it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerRecord {
    /// The player.
    pub player: PlayerId,
    /// Identifies the client when it retries its hello.
    pub key_hash: JoinKeyHash,
    /// Where the player connects from.
    pub network: NetworkHash,
    /// `None` if the player needed no signed token.
    pub admission: Option<Admission>,
    /// The number of the newest resume token that the player is known to have; earlier ones are worthless.
    pub token_used: u32,
    /// The last proposal that was decided; retries up to it are duplicates.
    pub last_seq: ClientSeq,
    /// The counter of the last node that the player spawned.
    pub last_spawn_counter: u32,
    /// When the leaky bucket of nodes that the player's transactions touched is empty.
    pub touched_until: Micros,
}

/// Live values and poses that a server has received from its players by datagram, for the other servers.
#[derive(Debug, Default, Clone, PartialEq, Serialize, Deserialize)]
pub struct LiveSnapshot {
    /// The latest live values.
    #[serde(deserialize_with = "bounded::list")]
    pub live: Vec<LiveEntry>,
    /// The latest input batches of tracked nodes.
    #[serde(deserialize_with = "bounded::list")]
    pub poses: Vec<LivePose>,
}

/// What a server asks the leader for, on behalf of its players. It repeats what is not decided yet when another server leads, or
/// the connection was lost.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum LeaderRequest {
    /// Add a player to the session, unless one with the same key is in it. A player of the same account leaves.
    Join {
        /// The display name.
        #[serde(deserialize_with = "bounded::text")]
        name: String,
        /// Whether the player has the server's rights.
        hosts: bool,
        /// What the player's signed token says.
        #[serde(deserialize_with = "bounded::list")]
        roles: Vec<Role>,
        /// `None` if the player needs no signed token.
        admission: Option<Admission>,
        /// Identifies the client when it retries its hello.
        key_hash: JoinKeyHash,
        /// Where the player connects from.
        network: NetworkHash,
    },
    /// Append a transaction to the log.
    Propose(ForwardedProposal),
    /// Remove a player from the session.
    Leave {
        /// The player.
        player: PlayerId,
    },
    /// The player is connected to the sender.
    Attached {
        /// The player.
        player: PlayerId,
        /// As [`PlayerRecord::token_used`].
        token_used: u32,
    },
    /// The player's connection to the sender is lost: it leaves unless it returns in time.
    Detached {
        /// The player.
        player: PlayerId,
        /// How long ago it was lost.
        ago: Micros,
    },
    /// Let the sender write a log of its own for what its players change.
    Shard {
        /// Whether the sender leads that log's Raft group.
        is_ready: bool,
        /// Whether that has to pay for all.
        if_it_pays: bool,
    },
}

/// A player's proposal, on its way from the player's server to the one that writes a log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ForwardedProposal {
    /// The player.
    pub player: PlayerId,
    /// The proposal's sequence number.
    pub seq: ClientSeq,
    /// The player's last proposal that was sent to this log before; 0 if all before it are decided. If the writer has not received that, it
    /// ignores this one: both will be repeated.
    pub after: ClientSeq,
    /// Whether another log may have it. It may be confirmed there, so it must not be refused for lack of room here.
    pub is_copy: bool,
    /// The transaction.
    pub transaction: Transaction,
}

/// What servers tell each other about their shards.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ShardMessage {
    /// Whether the sender writes its shard. It says so on each new connection, and after each change.
    State(WriterState),
    /// The sender wants to lead its shard, which the receiver leads.
    TransferLeader,
    /// Append this to the receiver's shard, or refuse it for this reason, which the sender has found in the rules of the scenes.
    Propose(ForwardedProposal, Option<Rejection>),
}

/// What the leader tells a server about its players. Everything else is in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaderReply {
    /// The sender leads and takes requests: everything that is not decided is to be asked for again.
    Ready {
        /// Its term.
        term: Term,
    },
    /// The session has no room for a player.
    Full {
        /// The player's key.
        key_hash: JoinKeyHash,
        /// Whether there is room for players of other network addresses.
        for_network: bool,
    },
    /// A proposal is not taken into the log: too many wait for it, or the game's rules do not allow it.
    Refused {
        /// The player.
        player: PlayerId,
        /// The proposal.
        seq: ClientSeq,
        /// The reason.
        reason: Rejection,
    },
    /// The player has connected to another server since.
    Moved {
        /// The player.
        player: PlayerId,
    },
    /// The player's account has joined anew, and the player leaves.
    Replaced {
        /// The player.
        player: PlayerId,
    },
}

impl control::Message for LeaderRequest {}
impl control::Message for LeaderReply {}
impl control::Message for ReplicaPart {}
impl control::Message for LiveSnapshot {}
impl control::Message for LogEntry {}
impl control::Message for LogReport {}
impl control::Message for ShardMessage {}

/// Why a message cannot be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplicaError {
    /// An unknown version, perhaps of a newer server.
    OtherVersion(u8),
    /// Invalid content.
    Broken(DecodeError),
}

impl std::fmt::Display for ReplicaError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::OtherVersion(version) => write!(
                f,
                "it has version {version}, this program knows version {REPLICA_VERSION}"
            ),
            Self::Broken(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for ReplicaError {}

/// Encodes a message with its version.
///
/// # Errors
/// As [`control::encode`].
pub fn encode(message: &impl control::Message) -> Result<Bytes, DecodeError> {
    let mut bytes = Vec::with_capacity(control::FRAME_BYTES_USUAL);
    bytes.push(REPLICA_VERSION);
    let mut bytes = control::encode_behind(bytes, message)?;
    // The log keeps it for long.
    bytes.shrink_to_fit();
    Ok(bytes.into())
}

/// Decodes a message with its version. Allocates as little as [`control::decode`].
///
/// # Errors
/// [`ReplicaError`].
pub fn decode<M: control::Message>(bytes: &[u8]) -> Result<M, ReplicaError> {
    match bytes.split_first() {
        Some((&REPLICA_VERSION, message)) => control::decode(message).map_err(ReplicaError::Broken),
        Some((&version, _)) => Err(ReplicaError::OtherVersion(version)),
        None => Err(ReplicaError::Broken(DecodeError::Truncated)),
    }
}

/// The timestamp of an encoded [`LogEntry`] of this version that has a transaction, which is not decoded. `None` for all other bytes.
#[must_use]
pub fn transaction_timestamp(bytes: &[u8]) -> Option<HlcTimestamp> {
    /// The first variant of [`Change`](crate::message::Change).
    #[derive(Deserialize)]
    enum ChangeKind {
        Transaction,
    }
    let entry = bytes.strip_prefix(&[REPLICA_VERSION])?;
    let (hlc, ChangeKind::Transaction) = control::decode_prefix(entry)?;
    Some(hlc)
}
