//! The messages between client and server on the reliable stream.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    edit::Edit,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId, ServerId, Term},
    identity::Numbering,
    intent::{Outcome, Record},
    maintenance::Maintenance,
    memory,
    mutation::{Rejection, Transaction},
    player_report::{PlayerReport, ReportOutcome},
    presence::{AwayReport, Presence},
    room::{RoomCode, RoomFilter, RoomInfo, RoomRequest},
    scene_file::WorldFiles,
    sketch::{Correction, Epsilon, Occasion, SketchCells, SketchRequest},
    time::Micros,
    update::Update,
    value::Value,
    versions::{self, Format, Release},
    view::Observers,
    voice::VoiceSettings,
    whereabouts::{LevelEntry, SceneKey},
};

pub use crate::{
    entry::{NodeEntry, PlayerEntry, Tombstone},
    identity::SignedToken,
    network::NetworkHash,
    refusal::{Game, Refusal, TokenFault},
};

/// A message from a client. The first message is [`ClientMessage::Hello`],
/// [`ClientMessage::Watch`], [`ClientMessage::ListRooms`] or [`ClientMessage::LateReport`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ClientMessage {
    /// Joins or resumes a session.
    Hello(Hello),
    /// Proposes a transaction for the log.
    Propose {
        /// The sequence number, which is one more than that of the previous proposal.
        seq: ClientSeq,
        /// The guards and steps, which apply together or not at all.
        transaction: Transaction,
    },
    /// Leaves the session permanently.
    Leave,
    /// Subscribes to or unsubscribes from a node's live data. Players are subscribed to all nodes
    /// by default. The client resends this on each new connection.
    Interest {
        /// The node, which may not exist yet.
        node: NodeId,
        /// Whether the server should relay the node's live data to this player.
        wanted: bool,
    },
    /// Subscribes to leader changes. Sent before a hello, or instead of a hello.
    Watch {
        /// The room, or `None` for the default room.
        room: Option<RoomCode>,
    },
    /// Asks for the public rooms of a game. The server responds with [`ServerMessage::Rooms`] or
    /// [`ServerMessage::Refused`], and closes the connection.
    ListRooms(RoomQuery),
    /// Reports whether the player is away from the game. An away player hands over the host role.
    /// A client that has sent this once resends it on each new connection.
    Away(AwayReport),
    /// Like [`Propose`](Self::Propose), with some values sent as edits of the
    /// [values that this connection wrote before](crate::edit::WrittenValues).
    ProposeEdits {
        /// The sequence number.
        seq: ClientSeq,
        /// The transaction, with null in place of each edited value.
        transaction: Transaction,
        /// The edits in ascending order, each with the number of its value. The values of all
        /// `SetProperties` steps are numbered from 0.
        #[serde(deserialize_with = "bounded::list")]
        edits: Vec<(u32, Edit)>,
    },
    /// Reports the positions from which the player looks.
    Observe(Observers),
    /// Answers a [`ServerMessage::SketchRequest`]. Without cells, it asks for a snapshot instead.
    Sketch(SketchCells),
    /// Reports that the client's world does not have the last [digest](ServerMessage::Digest). The
    /// server replaces the world as it does after a welcome, and holds back updates meanwhile.
    Repair {
        /// The occasion of that digest.
        occasion: Occasion,
        /// Whether a patch is acceptable. It is not once all rounds have failed.
        has_world: bool,
    },
    /// Reports a player after the reporter's session has ended. The server responds with
    /// [`ServerMessage::Reported`], [`ServerMessage::Refused`] or [`ServerMessage::Leader`].
    LateReport(Box<LateReport>),
    /// Tells whom the player wants to hear. The client resends this on each new connection.
    Voice(VoiceSettings),
    /// Reports another player to the operator. The client resends this on each new connection until
    /// it is [answered](ServerMessage::Reported).
    Report(Box<PlayerReport>),
    /// Announces that the game is being suspended. The player is absent from then on, and the
    /// server closes the connection.
    Suspend,
}

/// A report by a player who has [recently](crate::moderation::DEPARTURE_TIME) left a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LateReport {
    /// The room, or `None` for the default room.
    pub room: Option<RoomCode>,
    /// The last resume token of the session, which proves who reports.
    pub token: ResumeToken,
    /// Its number continues those of the session.
    pub report: PlayerReport,
}

/// A request for the list of public rooms.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RoomQuery {
    /// The game and its version.
    pub game: Game,
    /// The player's token, if the server requires authentication.
    pub token: SignedToken,
    /// The rooms to list.
    pub filter: RoomFilter,
}

/// The client's handshake.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Hello {
    /// The game and its version, which must match the server's.
    pub game: Game,
    /// The player's display name, which need not be unique.
    #[serde(deserialize_with = "bounded::text")]
    pub player_name: String,
    /// An idempotency key that is constant until the player leaves, so that a retried hello does
    /// not add a second player.
    pub key: JoinKey,
    /// The session to resume after a lost connection.
    pub resume: Option<Resume>,
    /// The token that authenticates the player, if the server requires authentication.
    pub token: SignedToken,
    /// The room to join. Once a server has named the room's code, the client sends that code.
    pub room: RoomRequest,
    /// The secret that identifies a player without an account, if the client has one.
    pub device: Option<DeviceKey>,
    /// The latest timestamp that the player has seen in any room of this cluster, or zero. The join
    /// is ordered after it.
    pub seen: HlcTimestamp,
    /// The positions from which the player looks.
    pub observers: Observers,
    /// Whether the client has a world that a [patch](ServerMessage::Patch) can start from.
    pub has_world: bool,
    /// The addon's release, for the operator.
    pub release: Release,
}

/// A secret that a client keeps on its device. The player's identity is derived from it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceKey(pub [u8; 16]);

impl fmt::Debug for DeviceKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DeviceKey(secret)")
    }
}

/// A client's request to resume its session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resume {
    /// The token from [`Welcome`].
    pub token: ResumeToken,
    /// The last log entry that the client applied.
    pub cursor: LogIndex,
}

/// A single-use secret that authenticates a reconnecting player. Each [`Welcome`] contains a new
/// token.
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

/// A one-way hash of a [`JoinKey`]. The log stores the hash instead of the key.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct JoinKeyHash(pub [u8; 16]);

impl fmt::Debug for ResumeToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ResumeToken(secret)")
    }
}

/// A message from a server. The first message is `Welcome`, `Leader` or `Refused`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ServerMessage {
    /// The handshake succeeded.
    Welcome(Welcome),
    /// The handshake failed, and the server will close the connection.
    Refused(Refusal),
    /// A part of a world snapshot, sent to a client that is joining or is too far behind to resume.
    Snapshot(SnapshotPart),
    /// A change to the player's view.
    Update(Update),
    /// A proposal of this client was rejected.
    Rejected {
        /// The player's number for the rejected proposal.
        seq: ClientSeq,
        /// The log index at which the proposal was rejected, or the last log index if it was never
        /// appended.
        log_index: LogIndex,
        /// Why the proposal does not apply.
        reason: Rejection,
    },
    /// The cluster status. It is the response to [`ClientMessage::Watch`], and to a hello that the
    /// server cannot serve. A server also sends it to its players when it can no longer serve them.
    /// The client may send another hello on the same connection.
    Leader(Leader),
    /// The response to [`ClientMessage::ListRooms`]: at most
    /// [`MAX_LISTED_ROOMS`](crate::limits::MAX_LISTED_ROOMS) rooms, the fullest first.
    Rooms(#[serde(deserialize_with = "bounded::list")] Vec<RoomInfo>),
    /// A transaction between rooms is committed, because all of its intents have their quorum.
    /// [`ServerMessage::Outcome`] follows. This message can be repeated.
    Decided {
        /// The number that the player has given to the proposal.
        seq: ClientSeq,
        /// The time of the decision.
        hlc: HlcTimestamp,
    },
    /// A transaction between rooms has ended. If it is committed and has steps in this room, the
    /// update with their results has been sent. The player's last outcome is sent
    /// again after each welcome, behind the snapshot or the missed commits.
    Outcome {
        /// The number that the player has given to the proposal.
        seq: ClientSeq,
        /// Whether the transaction was committed or aborted, with the details.
        outcome: Outcome,
    },
    /// Asks a client that waits for a snapshot for cells of the sketch of its world.
    SketchRequest(SketchRequest),
    /// A part of a patch to the world that the client has sketched. The snapshot that follows has
    /// no players, nodes or tombstones.
    Patch(#[serde(deserialize_with = "bounded::list")] Vec<Correction>),
    /// The digest that the client's world must have after all earlier frames.
    Digest {
        /// The digest of the view.
        digest: u64,
        /// Why it is sent.
        occasion: Occasion,
    },
    /// The operator's latest announcement. It is sent when it changes, and after each welcome.
    Maintenance(Maintenance),
    /// The response to [`ClientMessage::Report`].
    Reported {
        /// The number that the client has given to the report.
        number: u32,
        /// Whether the report is stored, or why not.
        outcome: ReportOutcome,
    },
}

/// The leader and the voters of a room. A server that holds no replica of the room sends the
/// room's last reported state, and names a voter in `go_to`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leader {
    /// The server that sent this message.
    pub from: ServerId,
    /// The sender's Raft term. A status from an earlier term is outdated.
    pub term: Term,
    /// The leader, if it is known and ready.
    pub leader: Option<ServerId>,
    /// Whether the sender accepts players. A server accepts players whenever it can reach the
    /// leader.
    pub serves: bool,
    /// A server with fewer players to which the sender redirects the client, if any.
    pub go_to: Option<ServerId>,
    /// The voters, ordered by how likely they are to become the next leader, most likely first.
    #[serde(deserialize_with = "bounded::list")]
    pub servers: Vec<ServerEntry>,
    /// The room, or `None` for the default room.
    pub room: Option<RoomCode>,
}

impl Leader {
    /// The status of a standalone server.
    #[must_use]
    pub const fn standalone() -> Self {
        Self {
            from: ServerId(0),
            term: Term(0),
            leader: Some(ServerId(0)),
            serves: true,
            go_to: None,
            servers: Vec::new(),
            room: None,
        }
    }
}

/// The address at which a server accepts clients.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerEntry {
    /// The server that listens at the address.
    pub server: ServerId,
    /// `host:port`, at most [`MAX_NAME_BYTES`](crate::limits::MAX_NAME_BYTES).
    #[serde(deserialize_with = "bounded::text")]
    pub address: String,
    /// Whether the sender of the list can reach this server.
    pub is_up: bool,
}

/// The server's response to a successful handshake.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Welcome {
    /// The id that the server has given to this player.
    pub player: PlayerId,
    /// Distinguishes players with the same id, and is constant until the player leaves. A server
    /// that restarts without its state may assign the id to another player.
    pub incarnation: u64,
    /// The token for the next resume.
    pub token: ResumeToken,
    /// The current session time.
    pub session_time: Micros,
    /// The index of the last log entry. A snapshot at this index follows, unless the session is
    /// resumed.
    pub log_index: LogIndex,
    /// Whether the client continues from its cursor. Otherwise a snapshot replaces its world.
    pub resumed: bool,
    /// The player's last decided proposal, including proposals rejected before they reached the
    /// log. The client resends all later proposals.
    pub last_seq: ClientSeq,
    /// The counter of the last node that this player spawned.
    pub last_spawn_counter: u32,
    /// The maximum interval between two refreshes of the client's live values.
    pub global_data_update_interval: Micros,
    /// The cluster status. The sender serves the player from now on, even if it is not the leader.
    pub leader: Leader,
    /// The room, or `None` for the default room.
    pub room: Option<Box<RoomInfo>>,
    /// The player's last transaction between rooms that reached the log. Its
    /// [outcome](ServerMessage::Outcome) will be sent, although `last_seq` includes it.
    pub last_between_rooms: Option<ClientSeq>,
    /// Whether the player has every unit in range, regardless of its observers.
    pub has_all_in_range: bool,
    /// The accepted probability that a refresh of live values misses a difference.
    pub epsilon: Epsilon,
    /// Whether the player is still absent in the log. An update will then end that.
    pub is_absent: bool,
    /// The server's release.
    pub release: Release,
    /// What the world knows of the game's scene files.
    pub files: WorldFiles,
}

/// A part of a world snapshot. Parents come before their children.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct SnapshotPart {
    /// The log index of the snapshot, which is the same in all parts.
    pub log_index: LogIndex,
    /// The timestamp of the snapshot, which is the same in all parts.
    pub hlc: HlcTimestamp,
    /// The host, or [`PlayerId::SERVER`] if there are no players. It is the same in all parts.
    pub host: PlayerId,
    /// The players that this part adds.
    #[serde(deserialize_with = "bounded::list")]
    pub players: Vec<PlayerEntry>,
    /// The nodes that this part adds.
    #[serde(deserialize_with = "bounded::list")]
    pub nodes: Vec<NodeEntry>,
    /// Tombstones of despawned authored nodes.
    #[serde(deserialize_with = "bounded::list")]
    pub despawned: Vec<Tombstone>,
    /// The levels that this part adds.
    #[serde(deserialize_with = "bounded::list")]
    pub levels: Vec<(SceneKey, LevelEntry)>,
    /// The latest live values, which are not in the log.
    #[serde(deserialize_with = "bounded::list")]
    pub live: Vec<LiveEntry>,
    /// The latest input batch of each tracked node, which is not in the log.
    #[serde(deserialize_with = "bounded::list")]
    pub poses: Vec<LivePose>,
    /// Whether this is the last part.
    pub last: bool,
}

/// The claims of a player's signed token that servers store. They are not sent to clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Admission {
    /// The player's account. Each account has at most one player in the session.
    pub account: AccountHash,
    /// The deadline for resuming the session, in session time.
    pub resumes_until: Micros,
}

/// Identifies a player's account without revealing it.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AccountHash(pub [u8; 16]);

/// The latest live value of a property.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LiveEntry {
    /// The node that the value was streamed for.
    pub node: NodeId,
    /// The property, by its position in the node's list.
    pub property: PropertyId,
    /// The time at which the sender sampled the value, in session time.
    pub stamp: Micros,
    /// The newest value that the server has received.
    pub value: Value,
}

impl LiveEntry {
    /// The entry's [`memory`] cost, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        memory::PROPERTY_BYTES + self.value.memory_bytes()
    }
}

/// The latest input batch of a tracked node, handled as if its datagram had just arrived.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LivePose {
    /// The node that the tracker moves.
    pub node: NodeId,
    /// The send time of the datagram, in the sender's estimate of session time.
    pub sent_at: Micros,
    /// The encoded batch, for [`decode_batch`](crate::input::decode_batch).
    #[serde(with = "bounded::bytes")]
    pub batch: Vec<u8>,
}

/// The last live value of a property, to be committed when its owner leaves.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FinalValue {
    /// The node that the leaving player has streamed.
    pub node: NodeId,
    /// The property, by its position in the node's list.
    pub property: PropertyId,
    /// The value is newer than this log index. The value is skipped if a later entry has written
    /// the property.
    pub newer_than: LogIndex,
    /// The value that becomes the confirmed one.
    pub value: Value,
}

/// A committed log entry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Commit {
    /// The entry's log index.
    pub log_index: LogIndex,
    /// The timestamp and the change that were committed.
    pub entry: LogEntry,
}

/// The content of a log entry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LogEntry {
    /// The time at which the leader appended the entry.
    pub hlc: HlcTimestamp,
    /// What the entry does to the world.
    pub change: Change,
    /// The format that the entry is stored in. Its change follows the rules of that format.
    #[serde(skip, default = "versions::own_format")]
    pub format: Format,
}

impl LogEntry {
    /// An entry in the newest format.
    #[must_use]
    pub const fn new(hlc: HlcTimestamp, change: Change) -> Self {
        let format = Format::NEWEST;
        Self {
            hlc,
            change,
            format,
        }
    }
}

/// The change that a log entry makes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Change {
    /// A player's transaction.
    Transaction {
        /// The player, or [`PlayerId::SERVER`] for the game's own rules.
        player: PlayerId,
        /// The proposal's sequence number, or 0 if the transaction does not answer a proposal.
        seq: ClientSeq,
        /// The guards and steps that the player has proposed.
        transaction: Transaction,
    },
    /// A new player has entered the session.
    PlayerJoined {
        /// The player who is new in the session.
        player: PlayerEntry,
        /// Identifies the client when it retries its hello.
        key_hash: JoinKeyHash,
        /// The network that the player connects from.
        network: NetworkHash,
        /// The claims of the player's token, or `None` if no token was required.
        admission: Option<Admission>,
    },
    /// A player left permanently.
    PlayerLeft {
        /// The player who will not return.
        player: PlayerId,
    },
    /// Commits the last live values of a player who is about to leave or to lose the host role.
    FinalValues {
        /// The player who has streamed the values.
        player: PlayerId,
        /// Values for live properties of the player's nodes. Values that cannot be set are skipped.
        #[serde(deserialize_with = "bounded::list")]
        values: Vec<FinalValue>,
    },
    /// Records that a player has received a resume token, which invalidates all earlier tokens.
    ///
    TokenUsed {
        /// The player whose earlier tokens are no longer valid.
        player: PlayerId,
        /// The token's number, starting at 1 for each player.
        number: u32,
    },
    /// A new client with the identity of a player has taken that player's place.
    PlayerReturned {
        /// The player, with the new client's name and roles.
        player: PlayerEntry,
        /// As in [`Change::PlayerJoined`].
        key_hash: JoinKeyHash,
        /// As in [`Change::PlayerJoined`].
        network: NetworkHash,
        /// As in [`Change::PlayerJoined`].
        admission: Option<Admission>,
        /// Where the new client starts to count.
        numbering: Numbering,
    },
    /// The host role moves, because the host is away or absent. A join or a departure moves
    /// the role without this entry.
    HostChanged {
        /// The new host.
        player: PlayerId,
    },
    /// A part of a backup that an operator restores into an empty room. The last part replaces the
    /// world.
    Restore {
        /// The part's number, from 0.
        number: u32,
        /// An encoded [`ReplicaPart`](crate::replica::ReplicaPart).
        #[serde(with = "bounded::bytes")]
        part: Vec<u8>,
        /// Whether this is the last part.
        is_last: bool,
    },
    /// A step of a transaction between rooms.
    BetweenRooms(Box<Record>),
    /// Another player in a level replaces its authority, who is away or absent.
    AuthorityChanged {
        /// The level, which the host is not in.
        level: SceneKey,
        /// The new authority.
        player: PlayerId,
    },
    /// A player has gone away, has become absent, or is back.
    PresenceChanged {
        /// The player, who stays in the session.
        player: PlayerId,
        /// The new state.
        presence: Presence,
    },
}
