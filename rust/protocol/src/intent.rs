//! The log records and messages of transactions between rooms, which are parallel commits.
//!
//! The *home* is the room of the proposing player, and its leader is the *coordinator*. Each other
//! room is a *participant*. Every room logs an [`Intent`] at the same time. The transaction is
//! committed once all intents have their quorum. The home then logs the outcome, and the
//! participants follow it.
//!
//! Source: Taft et al., "CockroachDB: The Resilient Geo-Distributed SQL Database", SIGMOD 2020,
//! section 3.1, and Gray and Lamport, "Consensus on Transaction Commit", 2006.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    dormant::DormantValue,
    hlc::HlcTimestamp,
    id::{ClientSeq, GroupId, LogIndex, NodeId, PlayerId, ReplicaId, ServerId, Term},
    identity::PlayerIdentity,
    limits::TRANSACTION_TIME_MAX,
    mutation::{Rejection, Spawn, Transaction},
    network::NetworkHash,
    player_data::{SectionRef, SectionValues, SectionWrite},
    refusal::GameId,
    room_part::{Operation, PartPath},
    short_text::Role,
    time::Micros,
    versions::Since,
};

/// Identifies one attempt at a transaction between rooms. Older transactions sort first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TransactionId {
    /// When the coordinator started the transaction.
    pub started: HlcTimestamp,
    /// The room that coordinates the transaction.
    pub home: GroupId,
    /// The home's term at the start.
    pub term: Term,
}

impl TransactionId {
    /// The session time after which no participant accepts the intent.
    #[must_use]
    pub fn deadline(self) -> Micros {
        self.started.physical() + TRANSACTION_TIME_MAX
    }
}

impl fmt::Display for TransactionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "transaction {} of {}", self.started, self.home)
    }
}

/// The permissions with which an intent was checked. They are stored because the player's own can
/// change before the outcome is known.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rights {
    /// The proposing player, or [`PlayerId::VISITOR`] in a participant.
    pub player: PlayerId,
    /// Whether the player has [`Access::Server`](crate::mutation::Access::Server).
    pub acts_as_server: bool,
    /// The network whose quota is charged. Clients receive [`NetworkHash::UNKNOWN`].
    pub network: NetworkHash,
    /// The player's roles.
    #[serde(deserialize_with = "bounded::list")]
    pub roles: Vec<Role>,
}

/// One room's part of a transaction, ready to run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LocalPart {
    /// What the proposer may do in this room.
    pub rights: Rights,
    /// The guards and steps. There may be none.
    pub transaction: Transaction,
}

/// A room's promise to run its part if the transaction commits. It locks the nodes of the part.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Intent {
    /// The transaction that the room has promised its part to.
    pub id: TransactionId,
    /// The room's part.
    pub part: LocalPart,
    /// Whether the room is the home or a participant.
    pub role: RoomRole,
}

impl Intent {
    /// Returns the participants.
    #[must_use]
    pub fn participants(&self) -> Vec<GroupId> {
        match &self.role {
            RoomRole::Home { parts, .. } => parts.iter().map(|part| part.room).collect(),
            RoomRole::Participant { rooms, .. } => rooms.clone(),
        }
    }
}

/// The role of a room in a transaction.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum RoomRole {
    /// The home stores the other parts, so that any of its leaders can finish the transaction.
    Home {
        /// The player's proposal.
        seq: ClientSeq,
        /// The parts of the participants.
        #[serde(deserialize_with = "bounded::list")]
        parts: Vec<RemotePart>,
    },
    /// The room has been asked by the home, which decides the outcome.
    Participant {
        /// All participants.
        #[serde(deserialize_with = "bounded::list")]
        rooms: Vec<GroupId>,
        /// The new id of the root of each transferred scene.
        #[serde(deserialize_with = "bounded::list")]
        arrived: Vec<NodeId>,
        /// The reservation that a commit makes for the player.
        reservation: Option<Reservation>,
    },
}

/// A player slot and transferred nodes that a room keeps for a player who is about to join.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservation {
    /// The account or device by which the arriving player is recognized.
    pub identity: PlayerIdentity,
    /// The network against whose share of the player slots the reservation counts.
    pub network: NetworkHash,
    /// The nodes that the player will own.
    #[serde(deserialize_with = "bounded::list")]
    pub nodes: Vec<NodeId>,
    /// Those of the nodes that the player had not accepted in its previous room.
    #[serde(deserialize_with = "bounded::list")]
    pub gifts: Vec<NodeId>,
}

/// The part of a participant, as the home has prepared it. It contains no credentials.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RemotePart {
    /// The room that must run this part.
    pub room: GroupId,
    /// The version for which the part was made. A room of another version refuses it.
    pub game: GameId,
    /// The position among the [`RoomPart`](crate::room_part::RoomPart)s of the proposal.
    pub index: u8,
    /// The player's permissions as a visitor.
    pub rights: Rights,
    /// The player's identity, by which the room may have banned it.
    pub identity: Option<PlayerIdentity>,
    /// Whether the player is moving to the room.
    pub is_destination: bool,
    /// The guards and steps.
    #[serde(deserialize_with = "bounded::list")]
    pub operations: Vec<Operation>,
    /// The transferred scenes.
    #[serde(deserialize_with = "bounded::list")]
    pub scenes: Vec<ExportedScene>,
    /// The writes to players' records. A part with any has no operations and no scenes, and its
    /// index is [`u8::MAX`].
    #[serde(deserialize_with = "bounded::list")]
    pub sections: Vec<SectionWrite>,
}

impl RemotePart {
    /// The player's identity, if the room is its destination.
    #[must_use]
    pub fn follower(&self) -> Option<PlayerIdentity> {
        self.identity.filter(|_| self.is_destination)
    }
}

/// A transferred scene with its descendants, as it is in the home.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExportedScene {
    /// The path of the new parent.
    #[serde(deserialize_with = "bounded::text")]
    pub parent: String,
    /// The child of `/root` that the participant must have open, or an empty string.
    #[serde(deserialize_with = "bounded::text")]
    pub spawner_scene: String,
    /// The nodes in the order in which they can be spawned, the root first.
    #[serde(deserialize_with = "bounded::list")]
    pub nodes: Vec<ExportedNode>,
}

/// A transferred node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExportedNode {
    /// The node with the ids of the home, and without an owner.
    pub spawn: Spawn,
    /// The source of the node's id, if it is a part.
    pub part: Option<PartPath>,
    /// Whether the proposing player owns the node.
    pub is_owned: bool,
    /// Whether the proposing player owns it as a [gift](crate::message::NodeEntry::is_gift).
    pub is_gift: bool,
    /// Whether the node was hidden at run time. It stays hidden, but its list and team are dropped.
    pub is_hidden: bool,
    /// The node's dormant values.
    #[serde(
        serialize_with = "Since::<24>::serialize",
        deserialize_with = "Since::<24>::list"
    )]
    pub dormant: Vec<DormantValue>,
}

impl ExportedNode {
    /// The node's [`memory`](crate::memory) cost, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.spawn.memory_bytes() + DormantValue::memory_bytes(&self.dormant)
    }
}

/// The outcome of a transaction between rooms.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// Every room runs its part.
    Committed {
        /// The new id of the root of each transferred scene, in the order of the proposal.
        #[serde(deserialize_with = "bounded::list")]
        arrived: Vec<NodeId>,
    },
    /// No room runs its part.
    Aborted(Abort),
}

/// Why a transaction between rooms was aborted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Abort {
    /// The position of the [`RoomPart`](crate::room_part::RoomPart) that failed, or `None` if the
    /// failure is in the player's own room.
    pub part: Option<u8>,
    /// The reason. Node ids in it are those of the room that failed.
    pub reason: Rejection,
}

/// A log entry of the commit protocol. It is not sent to clients.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Record {
    /// The room votes yes if it can run and lock its part, and otherwise no.
    Prepare(Intent),
    /// A participant votes no, unless it has voted.
    Prevent {
        /// The transaction that the room votes against.
        id: TransactionId,
        /// Why the room cannot run its part.
        reason: Rejection,
    },
    /// The home rejects a proposal before any other room is asked.
    Refuse {
        /// The player who has made the proposal.
        player: PlayerId,
        /// The player's number for the rejected proposal.
        seq: ClientSeq,
        /// Why the transaction cannot run, and which part is at fault.
        abort: Abort,
    },
    /// The room runs or drops its part, and unlocks its nodes. Without an intent, nothing happens.
    Resolve {
        /// The transaction that has ended.
        id: TransactionId,
        /// The outcome. The details matter only in the home.
        outcome: Outcome,
    },
    /// The home forgets committed transactions that all participants have resolved.
    Forget(#[serde(deserialize_with = "bounded::list")] Vec<TransactionId>),
    /// A player who has joined gets the nodes of its reservation.
    Claim(PlayerId),
    /// The room is about to close, and accepts no intents until this session time.
    Seal(Micros),
}

impl Record {
    /// Returns the proposal that this record takes over from its player, if there is one.
    #[must_use]
    pub const fn proposal(&self) -> Option<(PlayerId, ClientSeq)> {
        match self {
            Self::Prepare(Intent {
                part,
                role: RoomRole::Home { seq, .. },
                ..
            }) => Some((part.rights.player, *seq)),
            Self::Refuse { player, seq, .. } => Some((*player, *seq)),
            _ => None,
        }
    }
}

/// A room's vote. A logged vote never changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Vote {
    /// The room has the intent. These are the new ids of the transferred scenes.
    Yes(#[serde(deserialize_with = "bounded::list")] Vec<NodeId>),
    /// The room will never accept the intent.
    No(Rejection),
}

/// The nodes that an intent locks. Each list is sorted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Locks {
    /// The nodes whose properties and owner must not change.
    #[serde(deserialize_with = "bounded::list")]
    pub read: Vec<NodeId>,
    /// The nodes whose properties or owner will change.
    #[serde(deserialize_with = "bounded::list")]
    pub written: Vec<NodeId>,
    /// The nodes that get a new descendant, and must keep their place in the tree.
    #[serde(deserialize_with = "bounded::list")]
    pub anchors: Vec<NodeId>,
    /// The nodes that will be spawned, reparented or despawned.
    #[serde(deserialize_with = "bounded::list")]
    pub moved: Vec<NodeId>,
}

/// An item of a room's transaction state in a log snapshot.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum StoredIntent {
    /// The values that exist once per room.
    Totals {
        /// The latest session time of any record.
        horizon: Micros,
        /// See [`Record::Seal`].
        sealed_until: Micros,
        /// The counter of the last scene that was transferred into the room.
        last_spawn_counter: u32,
    },
    /// An intent that is not resolved.
    Open(Box<Intent>, Locks),
    /// A transaction whose intent the participant must not accept any more, and the reason.
    Finished(TransactionId, Rejection),
    /// A committed transaction of the home, and its participants.
    Committed(
        TransactionId,
        #[serde(deserialize_with = "bounded::list")] Vec<GroupId>,
    ),
    /// A player's last transaction between rooms, and its outcome if it has one.
    Last(PlayerId, ClientSeq, Option<Outcome>),
    /// A reservation, and the session time at which it ends.
    Reserved(Reservation, Micros),
    /// The latest commits that the room has shared with another room, the oldest first. Each has
    /// the session time at which this room ran its part.
    Shared(
        GroupId,
        #[serde(deserialize_with = "bounded::list")] Vec<(TransactionId, Micros)>,
    ),
    /// The shared commits that began up to this session time are no longer all listed.
    SharedSince(Micros),
}

/// A message from one room to another. Messages can be lost, so their senders repeat them.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TransactionMessage {
    /// The transaction that the message is about.
    pub id: TransactionId,
    /// The sending room.
    pub from: GroupId,
    /// The server that receives the answer.
    pub reply_to: ServerId,
    /// What the sender asks or answers.
    pub body: MessageBody,
}

/// The content of a [`TransactionMessage`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum MessageBody {
    /// The coordinator asks a participant for its vote.
    Prepare {
        /// The participant's part.
        part: Box<RemotePart>,
        /// All participants.
        #[serde(deserialize_with = "bounded::list")]
        rooms: Vec<GroupId>,
    },
    /// A participant's committed vote.
    Vote(Vote),
    /// A participant's leader asks one of its voters to send [`Self::Stored`] to the coordinator.
    Appended(IntentCopy),
    /// A voter of a participant holds the intent. A quorum of these is a vote for yes, one message
    /// delay before the participant's leader knows it.
    Stored(IntentCopy),
    /// The home has logged the outcome.
    Resolve {
        /// Whether the transaction is committed.
        is_committed: bool,
    },
    /// A participant has logged the commit.
    Resolved,
    /// A participant asks the home for the outcome.
    Inquire,
    /// An older transaction waits for this one, so this one must not wait for any lock.
    Yield,
    /// A room asks for a section of a player's data, once that differs from the room's mirror. This
    /// message and the next belong to no transaction.
    Watch(Box<SectionRef>),
    /// The answer to [`Self::Watch`].
    Section(Box<SectionValues>),
}

/// One voter's copy of an intent that its leader has found to be a vote for yes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IntentCopy {
    /// The voter that holds the copy.
    pub replica: ReplicaId,
    /// The term of the entry.
    pub term: Term,
    /// The index of the entry.
    pub index: LogIndex,
    /// The number of voters that form a majority.
    pub quorum: u8,
    /// As in [`Vote::Yes`].
    #[serde(deserialize_with = "bounded::list")]
    pub arrived: Vec<NodeId>,
}
