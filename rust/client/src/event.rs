//! Events from the session to the game, in the order in which the game must apply them.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId, ServerId, Term},
    input::{HandJoints, InputFrame, Pose},
    link::CloseReason,
    message::{PlayerEntry, Refusal, ServerEntry},
    mutation::{ParentRef, Rejection, Spawn},
    simulation::Simulator,
    time::Micros,
    value::Value,
};

use crate::stats::ClientStats;

/// An event from the session to the game. Changes up to a [`SessionEvent::CommitEnd`] belong to one commit and are applied in one frame.
#[derive(Debug)]
pub enum SessionEvent {
    /// The server has accepted this player. The world as of the join follows, then [`SessionEvent::Joined`].
    Welcomed(PlayerId),
    /// The session is up. The world was sent before this.
    Joined(Joined),
    /// Another server serves this player. Also sent when the session comes up. The world stays as it is.
    ServerChanged {
        /// The server; 0 is a single one.
        server: ServerId,
        /// The term of the cluster's leader, whoever that is.
        term: Term,
    },
    /// The list of servers has changed; the likeliest next leader is first. Not sent with a single server.
    Servers(Vec<ServerEntry>),
    /// The connection is lost and no other server took over at once; the session will reconnect.
    Reconnecting {
        /// The number of the attempt, from 1.
        attempt: u32,
        /// Why the connection ended, or the last attempt failed.
        reason: CloseReason,
    },
    /// The session has ended for good.
    Ended(EndReason),
    /// A better estimate of the leader's clock.
    Clock(ClockEstimate),

    /// A node was spawned.
    Spawned(Box<SpawnedNode>),
    /// A node was despawned, with all below it.
    Despawned {
        /// The topmost node.
        node: NodeId,
    },
    /// The scene of these nodes has ended for the player who hosts, or the operator has repaired it. What all scenes have begins anew, even
    /// what was despawned, and the rest is gone.
    SceneEnded {
        /// Nodes of it, each with all below it. Some may be unknown.
        nodes: Vec<NodeId>,
    },
    /// A node was reparented.
    Reparented {
        /// The node.
        node: NodeId,
        /// Its new parent.
        parent: Box<ParentRef>,
    },
    /// A node was moved out of a carrier that is despawned by the same commit. Its values are still
    /// relative to its former parent.
    Detached {
        /// The node.
        node: NodeId,
        /// Its new parent.
        parent: Box<ParentRef>,
    },
    /// A property has a new confirmed value.
    PropertySet {
        /// The node.
        node: NodeId,
        /// The property.
        property: PropertyId,
        /// The value.
        value: Value,
        /// The log index of the commit that wrote it.
        version: LogIndex,
    },
    /// A node has a new owner.
    OwnerChanged {
        /// The node.
        node: NodeId,
        /// The previous owner.
        from: PlayerId,
        /// The new owner.
        to: PlayerId,
    },
    /// Another player simulates a physics body that nobody owns, or nobody does.
    SimulatorChanged {
        /// The body.
        node: NodeId,
        /// Who does now.
        to: Simulator,
    },
    /// Call a method.
    Called(Box<MethodCall>),
    /// A player joined.
    PlayerJoined(PlayerEntry),
    /// A player left for good.
    PlayerLeft(PlayerId),
    /// The end of a commit, to which all changes since the last one belong.
    CommitEnd(CommitEnd),
    /// The game's rules will probably confirm this value instead of the one that was proposed.
    PredictedValue {
        /// The proposal.
        seq: ClientSeq,
        /// The node.
        node: NodeId,
        /// The property.
        property: PropertyId,
        /// The value to show until the proposal is decided.
        value: Value,
    },
    /// A proposal of this player was rejected, or will be according to the game's rules here. If those were wrong, a
    /// [`CommitEnd`](Self::CommitEnd) with its number follows all the same.
    Rejected {
        /// Its number.
        seq: ClientSeq,
        /// Why.
        reason: Rejection,
    },

    /// This player has resumed after more commits than the server keeps. Their result was sent before as one commit, without their calls.
    CommitsSkipped,
    /// A proposal of this player was decided while the connection was lost, and its outcome is unknown. The world that was sent before
    /// includes it, if it was confirmed.
    OutcomeUnknown {
        /// Its number.
        seq: ClientSeq,
    },

    /// A live value from a node's owner. Never older than the one before.
    LiveValue {
        /// The node.
        node: NodeId,
        /// The property.
        property: PropertyId,
        /// When the owner set it, in session time.
        stamp: Micros,
        /// The value.
        value: Value,
    },
    /// A sample of another player's controller. Each is sent once; a late one arrives after newer ones.
    Input {
        /// The node.
        node: NodeId,
        /// The sample.
        frame: InputFrame,
    },
    /// The aim pose of another player's controller, relative to its grip pose.
    Aim {
        /// The node.
        node: NodeId,
        /// The newest aim pose.
        aim: Pose,
    },
    /// The joints of another player's hand.
    Joints {
        /// The node.
        node: NodeId,
        /// The newest joints.
        joints: Box<HandJoints>,
    },
    /// The playout delay for another player's live data: how far in the past to show it, so that most of it has arrived in time. Sent when
    /// it has changed noticeably.
    PlayoutDelay {
        /// The player.
        player: PlayerId,
        /// The delay.
        delay: Micros,
    },
    /// Statistics of the session, about once a second.
    Stats(Box<ClientStats>),
}

impl SessionEvent {
    /// Whether it belongs to a commit, which ends with [`SessionEvent::CommitEnd`].
    #[must_use]
    pub const fn is_part_of_commit(&self) -> bool {
        matches!(
            self,
            Self::Spawned(_)
                | Self::Despawned { .. }
                | Self::SceneEnded { .. }
                | Self::Reparented { .. }
                | Self::Detached { .. }
                | Self::PropertySet { .. }
                | Self::OwnerChanged { .. }
                | Self::SimulatorChanged { .. }
                | Self::Called(_)
                | Self::PlayerJoined(_)
                | Self::PlayerLeft(_)
        )
    }
}

/// Details of a join.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Joined {
    /// This player's id.
    pub player: PlayerId,
    /// Whether the player has reconnected; pending proposals stay pending then.
    pub resumed: bool,
    /// The counter of the player's last spawned node.
    pub last_spawn_counter: u32,
    /// The log index of the world.
    pub log_index: LogIndex,
}

/// Why a session has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EndReason {
    /// The player left.
    Left,
    /// The server refused the player.
    Refused(Refusal),
    /// The connection failed or was closed, and is not retried.
    Closed(CloseReason),
    /// The session could not be resumed: the player was away for too long, or the server has restarted without its state.
    Expired,
}

/// A spawned node.
#[derive(Debug, Clone, PartialEq)]
pub struct SpawnedNode {
    /// The node with its current parent, owner and values.
    pub spawn: Spawn,
    /// The version of each property.
    pub versions: Vec<LogIndex>,
    /// Who simulates it, if it is a physics body that nobody owns.
    pub simulator: Simulator,
}

/// A method call.
#[derive(Debug, Clone, PartialEq)]
pub struct MethodCall {
    /// The node.
    pub node: NodeId,
    /// The method's name.
    pub method: String,
    /// The arguments.
    pub arguments: Vec<Value>,
    /// The player who called it.
    pub caller: PlayerId,
}

/// The end of a commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CommitEnd {
    /// The commit's log index.
    pub log_index: LogIndex,
    /// When the leader ordered it.
    pub hlc: HlcTimestamp,
    /// The number of this player's own proposal, if it was one.
    pub own: Option<ClientSeq>,
    /// When its frame arrived, in local time.
    pub received_at: Micros,
}

/// The estimate of the leader's clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ClockEstimate {
    /// Session time minus local time, in microseconds.
    pub offset_us: i64,
    /// The round trip time of the measurement.
    pub round_trip: Micros,
}
