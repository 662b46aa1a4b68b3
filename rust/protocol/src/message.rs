//! The messages between client and server on the reliable stream.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId, ServerId, Term},
    memory,
    mutation::{Rejection, Spawn, Transaction},
    shard::ShardChange,
    short_text::Role,
    simulation::Simulator,
    time::Micros,
    value::Value,
};

pub use crate::refusal::{Game, Refusal, TokenFault};

/// A message from a client. The first one is [`ClientMessage::Hello`] or [`ClientMessage::Watch`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ClientMessage {
    /// Joins or resumes a session.
    Hello(Hello),
    /// Proposes a transaction for the log.
    Propose {
        /// The sequence number, one more than the last.
        seq: ClientSeq,
        /// The transaction.
        transaction: Transaction,
    },
    /// Leaves the session for good.
    Leave,
    /// Chooses whether a node's live datagrams are relayed to this player; by default all are. Sent again on each
    /// connection.
    Interest {
        /// The node, which may not exist yet.
        node: NodeId,
        /// Whether they are relayed.
        wanted: bool,
    },
    /// Subscribes to leader changes; instead of a hello, or before it.
    Watch,
}

/// The client's handshake.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The game, which must equal the server's.
    pub game: Game,
    /// The player's display name; need not be unique.
    #[serde(deserialize_with = "bounded::text")]
    pub player_name: String,
    /// An idempotency key, constant for a player's stay: a hello that is retried does not join a second player.
    pub key: JoinKey,
    /// The session to resume after a lost connection.
    pub resume: Option<Resume>,
    /// Says who the player is, if the server wants to know.
    pub token: SignedToken,
}

/// A signed JSON Web Token (RFC 7519) of at most [`MAX_TOKEN_BYTES`](crate::limits::MAX_TOKEN_BYTES); empty if a player has none.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedToken(#[serde(deserialize_with = "bounded::text")] pub String);

impl fmt::Debug for SignedToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SignedToken(secret)")
    }
}

/// What a client presents to resume its session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resume {
    /// The token from [`Welcome`].
    pub token: ResumeToken,
    /// The last log entry that the client applied.
    pub cursor: LogIndex,
}

/// A secret that authenticates a returning player, once: each [`Welcome`] brings another one.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResumeToken(pub [u8; 24]);

/// A random secret that a client chooses before it joins, to make joining idempotent.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinKey(pub [u8; 16]);

impl fmt::Debug for JoinKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JoinKey(secret)")
    }
}

/// A one-way hash of a [`JoinKey`], which the log contains.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct JoinKeyHash(pub [u8; 16]);

impl fmt::Debug for ResumeToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ResumeToken(secret)")
    }
}

/// A message from a server. The first one is `Welcome`, `Leader` or `Refused`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ServerMessage {
    /// The handshake succeeded.
    Welcome(Welcome),
    /// The handshake failed; the connection closes.
    Refused(Refusal),
    /// A part of a world snapshot, for a client that joins or missed too much.
    Snapshot(SnapshotPart),
    /// A committed log entry.
    Commit(Commit),
    /// A proposal of this client was rejected.
    Rejected {
        /// The proposal.
        seq: ClientSeq,
        /// The log index at which it was rejected, or the last one when it never reached the log.
        log_index: LogIndex,
        /// The reason.
        reason: Rejection,
    },
    /// The state of the cluster: answers [`ClientMessage::Watch`] and a hello to a server that cannot serve, and informs the
    /// players of a server that no longer can. The client may send another hello on the same connection.
    Leader(Leader),
}

/// The leader and the voters of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leader {
    /// The server that sends this.
    pub from: ServerId,
    /// Its Raft term; information of an earlier term is outdated.
    pub term: Term,
    /// The leader, if there is one that is ready.
    pub leader: Option<ServerId>,
    /// Whether the sender serves players: every server does that can reach the leader.
    pub serves: bool,
    /// A server with fewer players, if the sender sends a newcomer there.
    pub go_to: Option<ServerId>,
    /// The voters, the most likely next leader first.
    #[serde(deserialize_with = "bounded::list")]
    pub servers: Vec<ServerEntry>,
}

impl Leader {
    /// The information of a server without a cluster.
    #[must_use]
    pub const fn alone() -> Self {
        Self {
            from: ServerId(0),
            term: Term(0),
            leader: Some(ServerId(0)),
            serves: true,
            go_to: None,
            servers: Vec::new(),
        }
    }
}

/// A server's address for players.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerEntry {
    /// The server.
    pub server: ServerId,
    /// `host:port`, at most [`MAX_NAME_BYTES`](crate::limits::MAX_NAME_BYTES).
    #[serde(deserialize_with = "bounded::text")]
    pub address: String,
    /// Whether the sender of the list can reach it.
    pub is_up: bool,
}

/// The server's answer to a successful handshake.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// The id of this player.
    pub player: PlayerId,
    /// Constant for the player's stay. After a restart without its state, a server may assign the same id to another player.
    pub incarnation: u64,
    /// The token to resume the session with next time.
    pub token: ResumeToken,
    /// The leader's clock.
    pub session_time: Micros,
    /// The last log entry. A snapshot at this index follows, unless the session is resumed.
    pub log_index: LogIndex,
    /// Whether the client continues after its cursor; else the snapshot replaces its world.
    pub resumed: bool,
    /// The last proposal of this player that was decided, in the log or before it. The client sends later ones again.
    pub last_seq: ClientSeq,
    /// The counter of the last node that this player spawned.
    pub last_spawn_counter: u32,
    /// Each live value is sent again at least this often.
    pub global_data_update_interval: Micros,
    /// The cluster. The sender serves the player from now on, whoever leads.
    pub leader: Leader,
}

/// A part of a world snapshot. Parents come before their children.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SnapshotPart {
    /// The log index of the snapshot, equal in all parts.
    pub log_index: LogIndex,
    /// The leader's timestamp of the snapshot, equal in all parts.
    pub hlc: HlcTimestamp,
    /// Players.
    #[serde(deserialize_with = "bounded::list")]
    pub players: Vec<PlayerEntry>,
    /// Nodes.
    #[serde(deserialize_with = "bounded::list")]
    pub nodes: Vec<NodeEntry>,
    /// Tombstones of despawned authored nodes.
    #[serde(deserialize_with = "bounded::list")]
    pub despawned: Vec<NodeId>,
    /// The latest live values, which are not in the log.
    #[serde(deserialize_with = "bounded::list")]
    pub live: Vec<LiveEntry>,
    /// The latest input batch of each tracked node, which is not in the log.
    #[serde(deserialize_with = "bounded::list")]
    pub poses: Vec<LivePose>,
    /// Whether this is the last part.
    pub last: bool,
}

/// A player of the world.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerEntry {
    /// The player.
    pub player: PlayerId,
    /// The display name.
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// Whether the player has the server's rights, see [`Access::Server`](crate::mutation::Access::Server).
    pub hosts: bool,
    /// What the player's signed token says; at most [`MAX_ROLES`](crate::limits::MAX_ROLES).
    #[serde(deserialize_with = "bounded::list")]
    pub roles: Vec<Role>,
}

/// What servers remember of a player's signed token. Other players do not receive it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Admission {
    /// The account, of which there is one player at most.
    pub account: AccountHash,
    /// Until when the player may resume the session, in session time.
    pub resumes_until: Micros,
}

/// Identifies the [network](crate::network::Network) that a player connects from, without
/// revealing it. The lower 32 bits identify the network's site.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NetworkHash(pub u64);

impl NetworkHash {
    /// That of the server's own machine, and where it does not matter.
    pub const UNKNOWN: Self = Self(0);

    /// The hash that all networks of the same [site](crate::network::Network::site) share.
    #[must_use]
    pub const fn site(self) -> Self {
        Self(self.0 & u32::MAX as u64)
    }
}

/// Identifies a player's account without naming it.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AccountHash(pub [u8; 16]);

/// The current state of a node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeEntry {
    /// The node with its current parent, owner and values.
    pub spawn: Spawn,
    /// The version of each property.
    #[serde(deserialize_with = "bounded::list")]
    pub versions: Vec<LogIndex>,
    /// Who simulates it, if it is a physics body that nobody owns.
    pub simulator: Simulator,
    /// The anchor below which the node was spawned, if it has been moved to another anchor since.
    pub moved_from: Option<NodeId>,
}

/// The latest live value of a property.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LiveEntry {
    /// The node.
    pub node: NodeId,
    /// The property.
    pub property: PropertyId,
    /// When its owner had the value, in session time.
    pub stamp: Micros,
    /// The value.
    pub value: Value,
}

impl LiveEntry {
    /// The [`memory`] that the entry counts, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        memory::PROPERTY_BYTES + self.value.memory_bytes()
    }
}

/// The latest input batch of a tracked node, handled as if its datagram had just arrived.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LivePose {
    /// The node.
    pub node: NodeId,
    /// When the datagram was sent, in the sender's session time.
    pub sent_at: Micros,
    /// The encoded batch, for [`decode_batch`](crate::input::decode_batch).
    #[serde(with = "bounded::bytes")]
    pub batch: Vec<u8>,
}

/// The last live value of a property, to be committed when its owner leaves.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FinalValue {
    /// The node.
    pub node: NodeId,
    /// The property.
    pub property: PropertyId,
    /// The log index that the value is newer than. It does not overwrite a later entry's value.
    pub newer_than: LogIndex,
    /// The value.
    pub value: Value,
}

/// A committed log entry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Commit {
    /// Its log index. Rejected entries are not sent, so indexes may be skipped.
    pub log_index: LogIndex,
    /// The entry.
    pub entry: LogEntry,
}

/// The content of a log entry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LogEntry {
    /// When the leader appended it.
    pub hlc: HlcTimestamp,
    /// The change.
    pub change: Change,
}

/// The change that a log entry makes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Change {
    /// A player's transaction.
    Transaction {
        /// The player, or [`PlayerId::SERVER`] for the game's own rules.
        player: PlayerId,
        /// The proposal's sequence number; 0 for the rules.
        seq: ClientSeq,
        /// The transaction.
        transaction: Transaction,
    },
    /// A player joined.
    PlayerJoined {
        /// The player.
        player: PlayerEntry,
        /// Identifies the client when it retries its hello.
        key_hash: JoinKeyHash,
        /// Where the player connects from; unknown when players receive it.
        network: NetworkHash,
        /// `None` if the player needed no token, and always when players receive it.
        admission: Option<Admission>,
    },
    /// A player left for good.
    PlayerLeft {
        /// The player.
        player: PlayerId,
    },
    /// Commits the last live values of a player who is about to leave.
    FinalValues {
        /// The player.
        player: PlayerId,
        /// Values of live properties of the player's nodes. One that cannot be set is skipped.
        #[serde(deserialize_with = "bounded::list")]
        values: Vec<FinalValue>,
    },
    /// A player has a resume token: those before it are worthless from now on. Players do not receive this.
    TokenUsed {
        /// The player.
        player: PlayerId,
        /// The token's number, from 1 for the first one of the player's stay.
        number: u32,
    },
    /// Something about the order of a cluster's logs. Players do not receive this.
    Shard(ShardChange),
}
