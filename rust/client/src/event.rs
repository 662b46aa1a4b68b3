//! Events from the session to the game, in the order in which the game must apply them.

use synced_protocol::{
    attachment::Attachment,
    contact::ConfirmedContact,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId, ServerId, Term},
    input::{Detail, InputFrame, Pose},
    intent::Outcome,
    link::CloseReason,
    message::{NodeEntry, PlayerEntry, Refusal, ServerEntry},
    mutation::{ParentRef, Rejection, Spawn},
    presence::Presence,
    room::RoomInfo,
    scene_file::WorldFiles,
    simulation::Simulator,
    time::Micros,
    value::Value,
    versions::Release,
    view::{Audience, Location, Team},
    whereabouts::{LevelEntry, Round, SceneKey, Whereabouts},
};
use synced_world::Node;

use crate::{inspection::Inspection, playout::PlayoutDelays, stats::ClientStats};

/// An event from the session to the game. Changes up to a [`SessionEvent::CommitEnd`] belong to one
/// commit and are applied in one frame.
#[derive(Debug)]
pub enum SessionEvent {
    /// The server has accepted this player. Events for the current world follow, then
    /// [`SessionEvent::Joined`].
    Welcomed(PlayerId),
    /// The room that has accepted this player. Sent before [`SessionEvent::Welcomed`], and again if
    /// a later welcome describes the room differently. Not sent for the default room.
    Room(Box<RoomInfo>),
    /// What the world knows of the game's scene files. Sent directly before
    /// [`SessionEvent::Welcomed`], unless it is the default.
    Files(Box<WorldFiles>),
    /// The session is up. The preceding events contained the whole world.
    Joined(Joined),
    /// The client is now connected to a different server. Also sent when the session comes up. The
    /// world is unaffected.
    ServerChanged {
        /// The server, or 0 for a standalone server.
        server: ServerId,
        /// The cluster's current Raft term.
        term: Term,
        /// The server's release.
        release: Release,
    },
    /// The server list has changed. The most likely next leader is first. Not sent for a standalone
    /// server.
    Servers(Vec<ServerEntry>),
    /// The connection was lost and no other server took over in time. The session will try to
    /// reconnect.
    Reconnecting {
        /// The attempt number, starting at 1.
        attempt: u32,
        /// The reason why the connection closed or the last attempt failed.
        reason: CloseReason,
    },
    /// The session has ended permanently.
    Ended(EndReason),
    /// The operator has announced maintenance. Each announcement is reported once per session, and
    /// not before [`SessionEvent::Joined`].
    MaintenanceAnnounced {
        /// The time until the start, or zero if the maintenance has begun.
        starts_in: Micros,
        /// How long the maintenance is expected to last from then on.
        duration: Micros,
        /// The operator's text for the players, which may be empty.
        message: String,
    },
    /// The operator has withdrawn the announcement before its end.
    MaintenanceCancelled,
    /// The estimate of session time has changed.
    Clock(ClockEstimate),

    /// A node was spawned, or has entered the view.
    Spawned(Box<SpawnedNode>),
    /// A node has the settings and properties of an updated scene. Its property ids may have
    /// changed, and its live values are void.
    Reshaped(Box<SpawnedNode>),
    /// A node and its descendants were despawned.
    Despawned {
        /// The root of the subtree to remove.
        node: NodeId,
    },
    /// A node and its descendants still exist, but have left the view.
    Left {
        /// The root of the subtree.
        node: NodeId,
    },
    /// The visibility of a node was changed.
    AudienceChanged {
        /// The node that other players may now see or no longer see.
        node: NodeId,
        /// The current settings.
        audience: Box<Audience>,
    },
    /// A node has another holder or offset, or none.
    AttachmentChanged(NodeId, Option<Box<Attachment>>),
    /// A node has a new location.
    Located {
        /// The node whose location has changed.
        node: NodeId,
        /// The location, or `None` if it is unknown.
        location: Option<Location>,
    },
    /// A player has a new team.
    TeamChanged {
        /// The player whose team has changed.
        player: PlayerId,
        /// The team that the player now belongs to.
        team: Team,
    },
    /// A moderator has muted or unmuted a player's voice.
    MutedChanged {
        /// The player who was muted or unmuted.
        player: PlayerId,
        /// Whether servers drop the player's voice.
        is_muted: bool,
    },
    /// A player has gone away, has become absent, or is back.
    PresenceChanged(PlayerId, Presence),
    /// A player has reported its level.
    WhereaboutsChanged(PlayerId, Box<Whereabouts>),
    /// A level has another round or authority, or has lost its last player. It follows the removal
    /// of the old round's nodes.
    LevelChanged(SceneKey, Option<LevelEntry>),
    /// A node was declared for the next round, and keeps its state until then.
    RoundChanged(NodeId, Round),
    /// The round of these nodes has ended, or an operator has repaired their scene. Authored
    /// nodes are reset, even if they were despawned, and spawned nodes are removed.
    SceneEnded {
        /// The roots of the affected subtrees. Some may be unknown to the game.
        nodes: Vec<NodeId>,
    },
    /// A node was reparented.
    Reparented {
        /// The node whose parent has changed.
        node: NodeId,
        /// The new parent.
        parent: Box<ParentRef>,
    },
    /// A node was moved out of an ancestor that is despawned by the same commit. Its values are
    /// still relative to its former parent.
    Detached {
        /// The node that outlives its ancestor.
        node: NodeId,
        /// The new parent.
        parent: Box<ParentRef>,
    },
    /// A property has a new confirmed value.
    PropertySet {
        /// The node whose property was written.
        node: NodeId,
        /// The written property, by its position in the node's list.
        property: PropertyId,
        /// The value that the log has confirmed.
        value: Value,
        /// The log index of the commit that wrote it.
        version: LogIndex,
    },
    /// A node has a new owner.
    OwnerChanged {
        /// The node whose owner has changed.
        node: NodeId,
        /// The previous owner.
        from: PlayerId,
        /// The new owner.
        to: PlayerId,
        /// Whether the new owner has not asked for the node.
        is_gift: bool,
    },
    /// The owner of a node has accepted it. A copy that has missed entries may also find that the
    /// node was given back to the same owner.
    ConsentChanged {
        /// The node, whose owner is unchanged.
        node: NodeId,
        /// Whether the owner has not asked for the node.
        is_gift: bool,
    },
    /// The simulation authority of an unowned physics body changed.
    SimulatorChanged {
        /// The body whose simulator has changed.
        node: NodeId,
        /// The new simulator.
        to: Simulator,
    },
    /// A remote procedure call that the game must run.
    Called(Box<MethodCall>),
    /// Two things have met, or a player has touched a body. The nodes may be gone.
    Contact(Box<ConfirmedContact>),
    /// A body has another last toucher.
    ToucherChanged(NodeId, PlayerId),
    /// A new player has entered the session.
    PlayerJoined(PlayerEntry),
    /// A player's game has restarted, and has taken over the player's id and nodes.
    PlayerReturned(PlayerEntry),
    /// The host role moved to this player. It precedes the other changes of a host's departure.
    HostChanged(PlayerId),
    /// A player left permanently.
    PlayerLeft(PlayerId),
    /// The end of a commit. All changes since the previous `CommitEnd` belong to it.
    CommitEnd(CommitEnd),
    /// The game's rules will probably confirm this value instead of the one that was proposed.
    PredictedValue {
        /// The proposal that contains the write.
        seq: ClientSeq,
        /// The node that the proposal writes to.
        node: NodeId,
        /// The property that the proposal writes.
        property: PropertyId,
        /// The value to show until the proposal is decided.
        value: Value,
    },
    /// One of this player's proposals was rejected, or the local copy of the game's rules predicts
    /// that it will be. If the prediction is wrong, a [`CommitEnd`](Self::CommitEnd) with the same
    /// sequence number follows.
    Rejected {
        /// The proposal's sequence number.
        seq: ClientSeq,
        /// Why the proposal does not apply.
        reason: Rejection,
    },

    /// One of this player's transactions between rooms is certain to commit. This is sent at most
    /// once, before its [`Outcome`](Self::Outcome), and may be omitted.
    Decided {
        /// The proposal's sequence number.
        seq: ClientSeq,
        /// The time of the decision.
        hlc: HlcTimestamp,
    },
    /// One of this player's transactions between rooms has ended, possibly after later proposals.
    /// Each gets exactly one outcome unless the session ends, and never
    /// [`Rejected`](Self::Rejected) or [`OutcomeUnknown`](Self::OutcomeUnknown). If it is
    /// committed, the preceding events include its changes to this room.
    Outcome {
        /// The proposal's sequence number.
        seq: ClientSeq,
        /// Whether the transaction was committed or aborted, with the details.
        outcome: Box<Outcome>,
    },

    /// The client missed more commits than the server buffers. The preceding commit contained their
    /// combined result, but their calls are lost. The event also reports a call on a node that
    /// the replica lacks until a pending repair arrives.
    CommitsSkipped,
    /// One of this player's proposals was decided while the client was disconnected, and its
    /// outcome is unknown. If it was confirmed, the preceding events already include its changes.
    OutcomeUnknown {
        /// The proposal's sequence number.
        seq: ClientSeq,
    },

    /// A live value from a node's owner. It is never older than the previous value.
    LiveValue {
        /// The node that the value was streamed for.
        node: NodeId,
        /// The property, by its position in the node's list.
        property: PropertyId,
        /// The time at which the owner set the value, in session time.
        stamp: Micros,
        /// The property's value at the sender.
        value: Value,
    },
    /// A sample of another player's controller. Each sample is emitted once, but a late sample may
    /// follow newer samples.
    Input {
        /// The node that shows the controller.
        node: NodeId,
        /// The controller's pose and controls at one moment.
        frame: InputFrame,
    },
    /// The aim pose of another player's controller, relative to its grip pose.
    Aim {
        /// The node that shows the aiming controller.
        node: NodeId,
        /// The newest aim pose.
        aim: Pose,
    },
    /// Another player's fingers, body, face or gaze.
    Detail {
        /// The node that shows the hand.
        node: NodeId,
        /// The newest measurement of its kind.
        detail: Box<Detail>,
    },
    /// The playout delay for another player's live data changed noticeably. The game shows that
    /// player's data this far in the past, so that most of it arrives in time.
    PlayoutDelay {
        /// The player whose data is delayed.
        player: PlayerId,
        /// How far in the past the data is shown from now on.
        delay: PlayoutDelays,
    },
    /// A reliable message to or from this player was dropped, because a memory limit was exceeded.
    /// Later messages are delivered.
    MessagesDropped(PlayerId),
    /// Statistics of the session, about once a second.
    Stats(Box<ClientStats>),
    /// The data for a debugger. While it is wanted, it follows each [`Stats`](Self::Stats).
    Inspection(Box<Inspection>),

    /// The playback of a recording moves to this session time, and all live data so far is void.
    /// It starts the commit that leads to the world of that time.
    PlaybackJumped(Micros),
    /// The preceding events have brought the playback of a recording to this point.
    Played(PlaybackPoint),
}

impl SessionEvent {
    /// Whether the event changes who is in the room or who its host is.
    pub(crate) const fn changes_players(&self) -> bool {
        matches!(
            self,
            Self::Joined(_)
                | Self::PlayerJoined(_)
                | Self::PlayerReturned(_)
                | Self::RoundChanged(..)
                | Self::LevelChanged(..)
                | Self::HostChanged(_)
        )
    }

    /// Whether the event belongs to a commit, which ends with [`SessionEvent::CommitEnd`].
    #[must_use]
    pub const fn is_part_of_commit(&self) -> bool {
        matches!(
            self,
            Self::PlaybackJumped(_)
                | Self::Spawned(_)
                | Self::Reshaped(_)
                | Self::Despawned { .. }
                | Self::SceneEnded { .. }
                | Self::Left { .. }
                | Self::AudienceChanged { .. }
                | Self::AttachmentChanged(..)
                | Self::Located { .. }
                | Self::TeamChanged { .. }
                | Self::WhereaboutsChanged(..)
                | Self::MutedChanged { .. }
                | Self::PresenceChanged(..)
                | Self::Reparented { .. }
                | Self::Detached { .. }
                | Self::PropertySet { .. }
                | Self::OwnerChanged { .. }
                | Self::ConsentChanged { .. }
                | Self::SimulatorChanged { .. }
                | Self::Called(_)
                | Self::Contact(_)
                | Self::ToucherChanged(..)
                | Self::PlayerJoined(_)
                | Self::PlayerReturned(_)
                | Self::RoundChanged(..)
                | Self::LevelChanged(..)
                | Self::HostChanged(_)
                | Self::PlayerLeft(_)
        )
    }
}

/// Details of a join.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Joined {
    /// The id that the server has given to this player.
    pub player: PlayerId,
    /// Whether the player reconnected. If so, pending proposals remain pending.
    pub resumed: bool,
    /// Whether the player is still absent in the log. Its roles are then known only after the
    /// [`SessionEvent::PresenceChanged`] that ends the absence.
    pub is_absent: bool,
    /// Whether this session has taken over a player with the same identity, and that player's
    /// nodes.
    pub has_returned: bool,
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
    /// The session could not be resumed: the player was absent for too long, or the server has
    /// restarted without its state.
    Expired,
    /// A recording cannot be played. The string describes the cause.
    Unplayable(String),
    /// The session has exceeded the limit of its [`MemoryGauge`](crate::MemoryGauge).
    OutOfMemory,
}

/// A point in the playback of a recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PlaybackPoint {
    /// The time since the start of the recording.
    pub position: Micros,
    /// The number of seeks that the game had asked for until then.
    pub seeks: u64,
}

/// A node that has appeared in this player's world, with its state.
#[derive(Debug, Clone, PartialEq)]
pub struct SpawnedNode {
    /// The node with its current parent, owner and values.
    pub spawn: Spawn,
    /// The version of each property.
    pub versions: Vec<LogIndex>,
    /// The player who simulates the node, if it is an unowned physics body.
    pub simulator: Simulator,
    /// The visibility, if it was changed at run time.
    pub audience: Option<Box<Audience>>,
    /// What holds the node.
    pub attachment: Option<Box<Attachment>>,
    /// The last reported location.
    pub location: Option<Location>,
    /// Whether a player owns the node without having spawned, requested or accepted it.
    pub is_gift: bool,
    /// The round that the node belongs to. A game declares a vacant node again.
    pub round: Round,
    /// The player of the body's last confirmed touch, or [`PlayerId::SERVER`].
    pub last_toucher: PlayerId,
}

impl From<NodeEntry> for SpawnedNode {
    fn from(entry: NodeEntry) -> Self {
        let NodeEntry {
            spawn,
            versions,
            simulator,
            audience,
            location,
            attachment,
            is_gift,
            round,
            last_toucher,
            ..
        } = entry;
        Self {
            spawn,
            versions,
            simulator,
            audience,
            location,
            attachment,
            is_gift,
            round,
            last_toucher,
        }
    }
}

impl From<&Node> for SpawnedNode {
    fn from(node: &Node) -> Self {
        node.entry().into()
    }
}

/// A confirmed remote call, which the game must deliver.
#[derive(Debug, Clone, PartialEq)]
pub struct MethodCall {
    /// The node whose method is called.
    pub node: NodeId,
    /// The method's name.
    pub method: String,
    /// The values to pass, in the order of the method's parameters.
    pub arguments: Vec<Value>,
    /// The player who made the call.
    pub caller: PlayerId,
}

/// Follows the events of one commit, which the game should apply together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CommitEnd {
    /// The commit's log index. It repeats if nodes have only come into range or gone out of range.
    pub log_index: LogIndex,
    /// The time at which the leader appended the entry.
    pub hlc: HlcTimestamp,
    /// The sequence number of the proposal, if this player proposed the commit. It is `None` for a
    /// transaction between rooms.
    pub own: Option<ClientSeq>,
    /// The local time at which the commit arrived.
    pub received_at: Micros,
}

/// An estimate of the offset between local time and session time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ClockEstimate {
    /// Session time minus local time, in microseconds.
    pub offset_us: i64,
    /// The round trip time of the measurement.
    pub round_trip: Micros,
}
