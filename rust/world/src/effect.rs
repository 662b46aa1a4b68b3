//! What a log entry changed.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::ParentRef,
    simulation::Simulator,
};

/// A change of the world, without values: look them up in the world or the applied entry.
///
/// Effects are in order, but the world already has the state after the whole entry. A node that the same entry spawned
/// and despawned has both effects and does not exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// A node was spawned.
    Spawned {
        /// The node.
        node: NodeId,
    },
    /// A node was despawned; its descendants come before it.
    Despawned {
        /// The node.
        node: NodeId,
    },
    /// A node has a new parent.
    Reparented {
        /// The node.
        node: NodeId,
    },
    /// A node was moved out of a carrier that is despawned next.
    Detached {
        /// The node.
        node: NodeId,
        /// The topmost despawned node.
        carrier: NodeId,
        /// The node's new parent. A later step of the same entry may change it again.
        parent: Box<ParentRef>,
    },
    /// A property was set, perhaps to the same value.
    PropertySet {
        /// The node.
        node: NodeId,
        /// The property.
        property: PropertyId,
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
    /// Another player simulates a physics body, or nobody does.
    SimulatorChanged {
        /// The body.
        node: NodeId,
        /// Who does now.
        to: Simulator,
    },
    /// A method is to be called.
    Called {
        /// The node.
        node: NodeId,
        /// The index of the mutation in the transaction, which has the method and its arguments.
        step: usize,
    },
    /// A player joined.
    PlayerJoined {
        /// The player.
        player: PlayerId,
    },
    /// A player left for good.
    PlayerLeft {
        /// The player.
        player: PlayerId,
    },
}

/// The outcome of an entry that was not rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub enum ApplyOutcome {
    /// It was applied.
    Applied,
    /// It was decided before, and changed nothing.
    Duplicate,
}
