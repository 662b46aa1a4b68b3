//! The effects of applying a log entry.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::ParentRef,
    simulation::Simulator,
    whereabouts::SceneKey,
};

/// A change to the world. Effects carry no values, which must be looked up in the world or in the
/// applied entry.
///
/// Effects are listed in order, but the world already reflects the whole entry. A node that is
/// spawned and despawned in the same entry has both effects and no longer exists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// A node was spawned.
    Spawned {
        /// The node that is new in the world.
        node: NodeId,
    },
    /// A node was despawned. The effects for its descendants come first.
    Despawned {
        /// The node that no longer exists.
        node: NodeId,
    },
    /// A node has a new parent.
    Reparented {
        /// The node whose parent has changed.
        node: NodeId,
    },
    /// A carried node was moved out of a subtree that is about to be despawned, or has followed
    /// its holder into or out of transit.
    Detached {
        /// The node that outlives its ancestor.
        node: NodeId,
        /// The root of the despawned subtree, or the holder.
        ancestor: NodeId,
        /// The node's new parent. A later step of the same entry may change it again.
        parent: Box<ParentRef>,
    },
    /// A property was set, possibly to the same value.
    PropertySet {
        /// The node whose property was written.
        node: NodeId,
        /// The written property, by its position in the node's list.
        property: PropertyId,
    },
    /// A node has new settings or another property list. Its property ids may have changed.
    Reshaped {
        /// The node whose settings or properties were replaced.
        node: NodeId,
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
        /// The owner. A later step of the same entry may replace it.
        owner: PlayerId,
        /// Whether the owner has not asked for the node.
        is_gift: bool,
    },
    /// The simulation authority of a physics body changed.
    SimulatorChanged {
        /// The body whose simulator has changed.
        node: NodeId,
        /// The new simulator.
        to: Simulator,
    },
    /// The visibility of a node was changed.
    AudienceChanged {
        /// The node that other players may now see or no longer see.
        node: NodeId,
    },
    /// A node has another holder or offset, or none.
    AttachmentChanged {
        /// The node that is held, or was held.
        node: NodeId,
    },
    /// A node has a new location.
    Located {
        /// The node whose location has changed.
        node: NodeId,
    },
    /// A player who is ahead has declared a node for the next round.
    RoundChanged {
        /// The node, which keeps its state until the current round ends.
        node: NodeId,
    },
    /// A step that ends scenes is complete. The effects for their nodes come first.
    SceneEnded,
    /// A player has a new team.
    TeamChanged {
        /// The player whose team has changed.
        player: PlayerId,
    },
    /// A player has reported its level.
    WhereaboutsChanged {
        /// The player who has made the report.
        player: PlayerId,
    },
    /// A level has another round or authority, or has gained its first player or lost its last.
    LevelChanged {
        /// The level's root.
        level: SceneKey,
        /// Whether another player may stream its unowned nodes from now on.
        is_handed_over: bool,
    },
    /// A player was muted or unmuted.
    MutedChanged {
        /// The player who was muted or unmuted.
        player: PlayerId,
    },
    /// A player has gone away, has become absent, or is back.
    PresenceChanged {
        /// The player whose presence has changed.
        player: PlayerId,
    },
    /// A remote procedure call must be delivered.
    Called {
        /// The node whose method must be called.
        node: NodeId,
        /// The index of the transaction step that holds the method and its arguments.
        step: usize,
    },
    /// A contact must be delivered.
    Contacted {
        /// The node whose viewers receive it, unless both sides are gone.
        node: Option<NodeId>,
        /// The player who answers for that node at this step.
        cause: PlayerId,
    },
    /// A body has another last toucher.
    ToucherChanged {
        /// The body that was touched.
        node: NodeId,
    },
    /// A new player has entered the session.
    PlayerJoined {
        /// The player who is new in the session.
        player: PlayerId,
    },
    /// A new client has taken the place of a player with the same identity.
    PlayerReturned {
        /// The player that the new client continues.
        player: PlayerId,
    },
    /// The host role moved.
    HostChanged {
        /// The new host, or [`PlayerId::SERVER`] if the last player has left.
        to: PlayerId,
    },
    /// A player left permanently.
    PlayerLeft {
        /// The player who will not return.
        player: PlayerId,
    },
}

impl Effect {
    /// The node that is affected, or `None` if the effect concerns the room.
    #[must_use]
    pub const fn node(&self) -> Option<NodeId> {
        match *self {
            Self::Spawned { node }
            | Self::Despawned { node }
            | Self::Reparented { node }
            | Self::Detached { node, .. }
            | Self::PropertySet { node, .. }
            | Self::Reshaped { node }
            | Self::OwnerChanged { node, .. }
            | Self::ConsentChanged { node, .. }
            | Self::SimulatorChanged { node, .. }
            | Self::AudienceChanged { node }
            | Self::RoundChanged { node }
            | Self::AttachmentChanged { node }
            | Self::Located { node }
            | Self::ToucherChanged { node }
            | Self::Called { node, .. } => Some(node),
            Self::Contacted { node, .. } => node,
            Self::SceneEnded
            | Self::TeamChanged { .. }
            | Self::WhereaboutsChanged { .. }
            | Self::LevelChanged { .. }
            | Self::MutedChanged { .. }
            | Self::PresenceChanged { .. }
            | Self::PlayerJoined { .. }
            | Self::PlayerReturned { .. }
            | Self::HostChanged { .. }
            | Self::PlayerLeft { .. } => None,
        }
    }
}

/// The outcome of an entry that was not rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub enum ApplyOutcome {
    /// The entry was applied.
    Applied,
    /// The entry had already been decided, and changed nothing.
    Duplicate,
}
