//! The input of the state machine.

use synced_client::event::SpawnedNode;
use synced_protocol::{
    id::{NodeId, SpawnerId},
    mutation::{ParentRef, PropertySpec, Rejection},
    time::Micros,
};

use crate::{
    engine::{Departure, Tree},
    proposals::OptimisticChange,
};

/// How a proposal was decided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// The proposal's changes have been applied.
    Confirmed,
    /// The proposal has changed nothing.
    Rejected(Rejection),
    /// The result was lost with the connection.
    Unknown,
}

/// What the log, the tree or a script has done. The events of the log have the meaning of the
/// [`SessionEvent`](synced_client::event::SessionEvent) with the same name.
#[derive(Debug)]
pub enum LifeEvent<'a, T: Tree> {
    /// A node was spawned, or has entered the view.
    Spawned(Box<SpawnedNode>),
    /// A node has other settings, or another round.
    Reshaped(Box<SpawnedNode>),
    /// A node was despawned with its descendants.
    Despawned {
        /// The root of the subtree.
        id: NodeId,
        /// Whether the commit removes further nodes, possibly in later frames.
        more_follow: bool,
    },
    /// The nodes of a player or a round are gone.
    RemovalFinished,
    /// A node and its descendants have left the view.
    LeftView(NodeId),
    /// The scene of these nodes has ended, or with [`NodeId::ROOT`] the whole world.
    SceneEnded(&'a [NodeId]),
    /// A node has a new parent.
    Reparented {
        /// The node.
        id: NodeId,
        /// The parent.
        parent: ParentRef,
        /// Whether the instance moves at once, and not at the end of the frame.
        is_now: bool,
    },
    /// A level has another round or authority, which the game has applied.
    LevelChanged,
    /// A proposal was decided, and is no longer pending. Each of its changes is one event.
    Answered(&'a OptimisticChange, Answer),
    /// The game has the session's world, for the first time or after a reconnection.
    Joined {
        /// The time until which a large scene may be bound.
        deadline: Micros,
    },
    /// The session is over. The game has dropped its nodes and its proposals.
    SessionEnded,

    /// An instance has entered the tree.
    Entered {
        /// The node.
        id: NodeId,
        /// The root of an earlier instance that is still in the tree.
        replaced: Option<T::Object>,
    },
    /// An instance is leaving the tree.
    Left {
        /// The node.
        id: NodeId,
        /// `None` if the session has removed the node, or another instance replaces it.
        departure: Option<Box<Departure<T>>>,
    },
    /// An instance was moved out of an ancestor that the game frees.
    Rescued(NodeId),
    /// A carried instance was taken out of a level that has left the tree.
    Parked {
        /// The node.
        id: NodeId,
        /// The instance's root, which has no parent.
        root: T::Object,
    },
    /// A [search](super::TreeCommand::Search) has yielded an instance.
    Found {
        /// The node.
        id: NodeId,
        /// The instance's root, which has no parent.
        root: T::Object,
    },
    /// The root of a scene is entering the tree, before its synced nodes.
    SceneLoaded {
        /// The root's path in the session.
        path: &'a str,
        /// Whether the scene replaces another instance.
        is_reload: bool,
    },
    /// A spawner and its scene are ready.
    SpawnerEntered(SpawnerId),

    /// A script or the log is about to use a node, which cannot wait for its turn.
    Needed(NodeId),
    /// A script is about to use the nodes that have just entered the tree, unless they are many.
    AllNeeded,
    /// This player is about to propose the spawn of a scene that is in the tree.
    Spawning(NodeId),
    /// This player has proposed the spawn of a node.
    OwnSpawn(NodeId),
    /// This player has proposed a reset of the world.
    Resetting {
        /// The authored nodes that no reload replaces, parents first.
        outside: &'a [NodeId],
    },
    /// A recording has jumped to another time, whose nodes may be others.
    Sought,
    /// A bound node must show its confirmed values again.
    Rewound(NodeId),
    /// Tells whether a [doubted](super::Lives::next_doubted) node is within its radius.
    Near {
        /// The node.
        id: NodeId,
        /// Whether an observer is near enough.
        is_near: bool,
        /// How long the session may take to send such a node.
        patience: Micros,
    },

    /// The result of [`TreeCommand::Read`](super::TreeCommand::Read).
    Read {
        /// The node.
        id: NodeId,
        /// Its properties, with the values to declare.
        properties: Vec<PropertySpec>,
    },
    /// The result of [`TreeCommand::Bind`](super::TreeCommand::Bind), before any value is set.
    Bound(NodeId),

    /// The nodes that have left the tree can be classified.
    DeparturesDue {
        /// Whether scripts are still running, so that only freed and pooled nodes are certain.
        only_final: bool,
    },
    /// Despawned authored nodes can be restored.
    ReturnsDue {
        /// Whether all of them return, because no session decides that.
        all: bool,
    },
    /// A physics tick is about to begin.
    Tick,
    /// The frame's scripts have run, and its departures and returns are done.
    Frame {
        /// The time at which the work on large scenes pauses.
        deadline: Micros,
        /// Whether all received commits are fully applied.
        is_between_commits: bool,
        /// Whether scripts know of the session, so that they can be told of its levels.
        announces: bool,
    },
}
