//! The output of the state machine.

use synced_client::event::SpawnedNode;
use synced_protocol::{id::NodeId, mutation::Rejection, whereabouts::SceneKey};

use crate::engine::{Home, Tree};

/// A change of the tree, or a message for scripts. Executing it may run any script.
#[derive(Debug)]
pub enum TreeCommand<T: Tree> {
    /// Create a spawned scene, and add it to the tree.
    Instantiate {
        /// The scene's root.
        id: NodeId,
        /// `None` stands for the spawner's own parent for spawns.
        parent: Option<T::Object>,
    },
    /// Look for a node or for its spawner in the files of the levels. The result is
    /// [`Found`](super::LifeEvent::Found), or a new [spawner](crate::Game::has_spawner).
    Search(NodeId),
    /// Remember the values of nodes that wait for later frames, so that writes can be detected.
    Defer(Vec<NodeId>),
    /// Read the properties of an authored node, and report them as
    /// [`Read`](super::LifeEvent::Read).
    Read(NodeId),
    /// Declare a bound node for this game's round, with its authored values.
    Anchor(NodeId),
    /// Show a node, and record its own state before the session changes it.
    Prepare(NodeId),
    /// Sync a node from now on, report that as [`Bound`](super::LifeEvent::Bound), and give it the
    /// session's values.
    Bind(NodeId),
    /// Apply the values, the owner and the simulator that the session has for this player's spawn.
    Confirm(Box<SpawnedNode>),
    /// Reparent a root without a departure, and keep its global pose.
    Move {
        /// The node whose values must follow, or `None` if the session does not know of the move.
        id: Option<NodeId>,
        /// The root to move.
        root: T::Object,
        /// Its new parent.
        parent: T::Object,
    },
    /// Propose the present parent of a node that has lost its ancestor.
    Rehome(NodeId),
    /// Hide an unbound node, and emit [`NodeSignal::LeftView`].
    Hide(NodeId),
    /// Show a hidden node, which is under local control now.
    Show(NodeId),
    /// Tell the scripts of a node.
    Emit(NodeId, NodeSignal),
    /// Tell the scripts about a level.
    Announce(SceneKey, LevelSignal),
    /// Free an object at the end of the frame.
    Free(T::Object),
    /// Take an object out of its parent.
    Remove(T::Object),
    /// Give a traveler another name, because a level's own node needs this one.
    Rename(T::Object),
    /// Take a root out of the tree, and let its nodes keep their ids wherever it returns.
    Park {
        /// The node that the instance stands for from now on.
        id: NodeId,
        /// The instance's root, which may be parked already.
        root: T::Object,
    },
    /// Add a parked root to the tree.
    Add {
        /// The instance's root.
        root: T::Object,
        /// Its new parent.
        parent: T::Object,
    },
    /// Spawn a removed scene again when a script adds it back.
    Pool {
        /// The scene's former id.
        id: NodeId,
        /// The instance's root.
        root: T::Object,
        /// The number of its synced properties.
        listed: usize,
    },
    /// Move a carried node out of a pooled scene, and report it as
    /// [`Rescued`](super::LifeEvent::Rescued).
    Rescue {
        /// The node.
        id: NodeId,
        /// The instance's root, which is outside the tree.
        root: T::Object,
        /// Its new parent.
        parent: T::Object,
        /// Its last pose.
        pose: T::Pose,
    },
    /// Create authored nodes from their scene files again. Parents come first.
    Restore(Vec<(NodeId, Home)>),
    /// Return authored nodes to their own state, because their round has ended.
    Reset(Vec<NodeId>),
    /// Reload the current scene, because the world was reset.
    Reload,
    /// Tell the developer.
    Report(NodeId, Fault),
}

/// The news for a node's scripts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeSignal {
    /// The node is bound. A game emits this only if it has not done so since the node last left.
    EnteredView,
    /// The node is about to be freed, because it has left the view.
    LeftView,
    /// The node is about to be freed, because it was despawned.
    Despawned,
    /// The node was despawned before this player had it. A handler would repeat a score.
    Discarded,
    /// The node's spawner has lost it.
    LeftSpawner,
}

/// The news about a level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LevelSignal {
    /// The round is new, and this game must set it up.
    RoundStarted,
    /// The level's nodes are bound, and the session has them.
    Ready,
}

/// A mistake in a game's scripts or scenes. A `path` is that of a node which has left the tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fault {
    /// A script has freed a node that this player may not despawn.
    Freed {
        /// The node's path.
        path: String,
        /// Whether only the host may despawn the node.
        is_protected: bool,
        /// Whether this player has write access.
        may_write: bool,
    },
    /// A script has removed a node that cannot be pooled.
    Removed {
        /// The node's path.
        path: String,
        /// Whether the node comes from a level's file.
        is_authored: bool,
    },
    /// A script has replaced the node's root.
    Replaced {
        /// The node's path.
        path: String,
    },
    /// A script has reparented the node only locally.
    Moved,
    /// The tree lacks the node's parent in the session.
    NoParent,
    /// The session has other settings for the node, and nobody updates them.
    OtherSettings,
    /// The session has rejected the node's declaration.
    Refused(Rejection),
}
