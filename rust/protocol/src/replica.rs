//! Messages that the servers of a cluster store and exchange: log entries, replica snapshots and
//! live values.
//!
//! Each message starts with the number of its [`Format`].

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    bounded, control,
    dormant::DormantValue,
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, Term},
    identity::PlayerIdentity,
    intent::{StoredIntent, TransactionMessage},
    limits::Sizes,
    message::{Admission, JoinKeyHash, LiveEntry, LivePose, LogEntry, NetworkHash, SnapshotPart},
    moderation::{ModerationRecord, RoomBan},
    mutation::{Limit, Mutation, Rejection, Transaction},
    presence::AwayReport,
    refusal::GameId,
    scene_file::LevelName,
    short_text::Role,
    sketch::{Correction, SketchCells, SketchRequest},
    time::Micros,
    versions::{Format, Release, Since, UnknownFormat},
};

/// A part of a replica's snapshot. The world comes first, then the player records, and `End` comes
/// last.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ReplicaPart {
    /// The world, as players receive it.
    World(SnapshotPart),
    /// Player state that only servers store.
    PlayerRecords {
        /// The records, ordered by player id.
        #[serde(deserialize_with = "bounded::list")]
        players: Vec<PlayerRecord>,
    },
    /// The last part.
    End {
        /// The id of the player who joined most recently.
        last_player: PlayerId,
        /// Like [`PlayerRecord::touched_until`], for the bucket that all players share.
        touched_until: Micros,
        /// The digest of the whole replica, to detect errors.
        digest: u64,
        /// The release that has written the snapshot, if the format names it.
        #[serde(with = "Since::<23, 9>")]
        release: Option<Release>,
    },
    /// The network that spawned each node and tombstone, excluding nodes spawned by the host.
    Creators {
        /// The entries, ordered by node id.
        #[serde(deserialize_with = "bounded::list")]
        creators: Vec<(NodeId, NetworkHash)>,
    },
    /// The state of transactions between rooms.
    Intents(#[serde(deserialize_with = "bounded::list")] Vec<StoredIntent>),
    /// The nodes that were put into a spawned scene by a player who has no right to that scene.
    Uninvited(#[serde(deserialize_with = "bounded::list")] Vec<NodeId>),
    /// All clients that the room keeps out.
    Bans(#[serde(deserialize_with = "bounded::list")] Vec<RoomBan>),
    /// Recent departures and mutes.
    Moderation(#[serde(deserialize_with = "bounded::list")] Vec<ModerationRecord>),
    /// The dormant values of some nodes. Since format 24.
    Dormant(#[serde(deserialize_with = "bounded::list")] Vec<DormantNode>),
    /// The names of all levels. Since format 24.
    LevelNames(#[serde(deserialize_with = "bounded::list")] Vec<LevelName>),
}

/// The dormant values of one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DormantNode {
    /// The node that keeps the values.
    pub node: NodeId,
    /// The values, the oldest first.
    #[serde(deserialize_with = "bounded::list")]
    pub values: Vec<DormantValue>,
}

/// The per-player state that servers use to deduplicate retries and enforce rate limits. It is not
/// sent to clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerRecord {
    /// The id that the player has in this room.
    pub player: PlayerId,
    /// Identifies the client when it retries its hello.
    pub key_hash: JoinKeyHash,
    /// The network that the player connects from.
    pub network: NetworkHash,
    /// The claims of the player's token, or `None` if no token was required.
    pub admission: Option<Admission>,
    /// The number of the newest resume token that the player is known to hold. Earlier tokens are
    /// invalid.
    pub token_used: u32,
    /// The last decided proposal. Proposals up to this sequence number are duplicates.
    pub last_seq: ClientSeq,
    /// The counter of the last node that the player spawned.
    pub last_spawn_counter: u32,
    /// The time at which the player's leaky bucket of touched nodes will be empty.
    pub touched_until: Micros,
}

/// The latest live values and poses that a server has received from its players, sent to the other
/// servers.
#[derive(Debug, Default, Clone, PartialEq, Serialize, Deserialize)]
pub struct LiveSnapshot {
    /// The latest live values.
    #[serde(deserialize_with = "bounded::list")]
    pub live: Vec<LiveEntry>,
    /// The latest input batches of tracked nodes.
    #[serde(deserialize_with = "bounded::list")]
    pub poses: Vec<LivePose>,
    /// The last entry that hid something on the sender. A server must have applied it before it
    /// passes the values on to players.
    pub required_index: LogIndex,
}

/// A request from a server to the leader on behalf of a player. The server resends undecided
/// requests after a leader change or a lost connection. It travels with the [`GameId`] that the
/// player was admitted for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum LeaderRequest {
    /// Add a player to the session, unless a player with the same key is already present. If a
    /// player has the same identity, the client takes that player's place.
    Join {
        /// The display name.
        #[serde(deserialize_with = "bounded::text")]
        name: String,
        /// Whether the player's game runs the server.
        hosts: bool,
        /// The identity, if the client has an account or a device key.
        identity: Option<PlayerIdentity>,
        /// The roles from the player's signed token.
        #[serde(deserialize_with = "bounded::list")]
        roles: Vec<Role>,
        /// The claims of the player's token, or `None` if no token is required.
        admission: Option<Admission>,
        /// Identifies the client when it retries its hello.
        key_hash: JoinKeyHash,
        /// The network that the player connects from.
        network: NetworkHash,
        /// See [`Hello::seen`](crate::message::Hello::seen).
        seen: HlcTimestamp,
    },
    /// Append a transaction to the log.
    Propose(ForwardedProposal),
    /// Remove a player from the session.
    Leave {
        /// The player to remove.
        player: PlayerId,
        /// See [`PlayerRecord::token_used`]. It tells whether the client has been replaced.
        token_used: u32,
    },
    /// The player is connected to the sender.
    Attached {
        /// The player whose connection the sender now has.
        player: PlayerId,
        /// See [`PlayerRecord::token_used`].
        token_used: u32,
    },
    /// The player has lost its connection to the sender, and will be removed unless it reconnects
    /// in time.
    Detached {
        /// The player whose grace period begins.
        player: PlayerId,
        /// The time since the connection was lost.
        ago: Micros,
        /// Whether the game is known to be suspended or silent. Otherwise it may only be changing
        /// servers.
        is_absent: bool,
    },
    /// The player has reported whether it is away.
    Away {
        /// The player who has sent the report.
        player: PlayerId,
        /// See [`ClientMessage::Away`](crate::message::ClientMessage::Away).
        report: AwayReport,
    },
}

impl LeaderRequest {
    /// Whether the request lets a player play, which only a leader with the game's rules may do.
    #[must_use]
    pub const fn needs_rules(&self) -> bool {
        match self {
            Self::Join { .. } | Self::Propose(_) | Self::Attached { .. } => true,
            Self::Leave { .. } | Self::Detached { .. } | Self::Away { .. } => false,
        }
    }

    /// Returns the timestamp that a join must follow, or zero.
    #[must_use]
    pub const fn seen(&self) -> HlcTimestamp {
        match self {
            Self::Join { seen, .. } => *seen,
            _ => HlcTimestamp::ZERO,
        }
    }
}

/// A player's proposal, forwarded from the player's server to the leader.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ForwardedProposal {
    /// The player who has made the proposal.
    pub player: PlayerId,
    /// The proposal's sequence number.
    pub seq: ClientSeq,
    /// The sequence number of the player's previous forwarded proposal, or 0 if all earlier
    /// proposals are decided. If the leader has not received the previous proposal, it ignores the
    /// new proposal, and both are resent.
    pub after: ClientSeq,
    /// The guards and steps that the player has proposed.
    pub transaction: Transaction,
}

/// A message from the leader to a server about that server's players. All other results are
/// delivered through the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaderReply {
    /// The sender is the leader and accepts requests. The receiver must resend all undecided
    /// requests.
    Ready {
        /// The leader's term.
        term: Term,
    },
    /// A player cannot join because the session is full.
    Full {
        /// The hash of the player's join key.
        key_hash: JoinKeyHash,
        /// Whether only the per-IP quota is exhausted, so that players from other addresses can
        /// still join.
        for_network: bool,
    },
    /// A proposal was not appended to the log, because the queue is full or the game's rules
    /// rejected it.
    Refused {
        /// The player who has made the proposal.
        player: PlayerId,
        /// The player's number for the rejected proposal.
        seq: ClientSeq,
        /// Why the proposal does not apply.
        reason: Rejection,
    },
    /// The player has since connected to another server.
    Moved {
        /// The player that the receiver no longer serves.
        player: PlayerId,
    },
    /// See [`ServerMessage::Decided`](crate::message::ServerMessage::Decided).
    Decided {
        /// The player who has made the proposal.
        player: PlayerId,
        /// The number that the player has given to the proposal.
        seq: ClientSeq,
    },
    /// A newcomer takes the place of an absent player. Every server gets this, because the player
    /// may return to any of them.
    Displaced {
        /// The player whose departure follows.
        player: PlayerId,
    },
}

/// A message by which the replicas of a room compare and align their states.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum AgreementMessage {
    /// The sender's state after an entry.
    Digest {
        /// The last log entry that the digest includes.
        index: LogIndex,
        /// The digest of the whole replica.
        digest: u64,
        /// Whether the receiver should answer with its own digest at that index.
        asks: bool,
    },
    /// A step of the exchange with this number, which the fetching replica has chosen.
    Exchange(u32, ExchangeStep),
}

/// A step of an exchange, in which one replica fetches the state of another, the *source*.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ExchangeStep {
    /// To the source: begins the exchange, and ends the sender's previous one.
    Fetch(WantedState),
    /// To the source: the requested cells.
    Cells(SketchCells),
    /// To the source: one `Corrections`, `Patched` or `Part` has arrived, so another may be sent.
    Next,
    /// The source cannot or will not continue.
    Refused,
    /// The source asks for cells.
    Request(SketchRequest),
    /// Corrections to the world that was sketched.
    Corrections(#[serde(deserialize_with = "bounded::list")] Vec<Correction>),
    /// The corrections are complete. The parts with the server-only state follow.
    Patched {
        /// The last entry that the world includes.
        log_index: LogIndex,
        /// The time at which the state was taken.
        hlc: HlcTimestamp,
        /// The player who has the host role at that position in the log.
        host: PlayerId,
    },
    /// A part of the state. [`ReplicaPart::End`] ends the exchange.
    Part(ReplicaPart),
}

/// The state that an exchange fetches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WantedState {
    /// The snapshot that the leader has offered at this index, as a patch.
    Snapshot(LogIndex),
    /// The current state, as a patch if that is cheaper.
    Current,
    /// The current state, in full.
    Whole,
}

impl control::Message for AgreementMessage {}
impl control::Message for (GameId, LeaderRequest) {}
impl control::Message for LeaderReply {}
impl control::Message for ReplicaPart {}
impl control::Message for LiveSnapshot {}
impl control::Message for LogEntry {}
impl control::Message for Transaction {}
impl control::Message for TransactionMessage {}

/// Why a message cannot be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ReplicaError {
    /// The format is unknown. The message may come from a newer server.
    #[error(transparent)]
    OtherVersion(#[from] UnknownFormat),
    /// The sender's release has a format that is no longer written.
    #[error("its release is too old to share a cluster with this one; update all servers")]
    Outdated,
    /// The content is invalid.
    #[error(transparent)]
    Broken(DecodeError),
}

/// Encodes a message behind the number of its format.
///
/// # Errors
/// Returns the same errors as [`control::encode`].
pub fn encode(format: Format, message: &impl control::Message) -> Result<Bytes, DecodeError> {
    control::encode_behind(&[format.number()], format, message)
}

/// Checks the limits of a transaction that are lower in a format before 24.
///
/// # Errors
/// Returns [`Rejection::TooLarge`] if a server of that format could not read the transaction.
pub fn check_size(transaction: &Transaction, format: Format) -> Result<(), Rejection> {
    let (
        Sizes {
            value, mutation, ..
        },
        memory_bytes,
    ) = (Sizes::SMALL, transaction.memory_bytes());
    // Nothing is larger encoded than in memory.
    if format.includes(24) || memory_bytes <= value.bytes {
        return Ok(());
    }
    let mut values = transaction.steps.iter().flat_map(Mutation::values);
    let fits = values.all(|each| value.holds(each.encoded_len(), each.memory_bytes()))
        && encode(Format::NEWEST, transaction)
            .is_ok_and(|bytes| mutation.holds(bytes.len(), memory_bytes));
    (fits.then_some(())).ok_or(Rejection::TooLarge(Limit::BeforeUpgrade))
}

/// Decodes a message of any known format. Allocation is bounded as in [`control::decode`].
///
/// # Errors
/// Returns [`ReplicaError::OtherVersion`] if the format is unknown, or [`ReplicaError::Broken`] if
/// the message is malformed.
pub fn decode<M: control::Message>(bytes: &[u8]) -> Result<M, ReplicaError> {
    let (&number, message) = bytes
        .split_first()
        .ok_or(ReplicaError::Broken(DecodeError::Truncated))?;
    control::decode_in(Format::try_from(number)?, message).map_err(ReplicaError::Broken)
}
