//! Records of nodes that are being spawned, pooled, detached or removed.

use godot::prelude::*;
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{Origin, PropertySpec},
    time::Micros,
    value::Value,
};

use super::handles::{NodeHandle, SpawnerHandle};
use crate::engine::{cargo::Cargo, pose::GlobalPose};

/// An instance of a scene that is not in the tree yet, with an id for each of its `SyncedNode`s.
#[derive(Debug)]
pub(crate) struct SceneInstance {
    pub root: Gd<Node>,
    pub owner: PlayerId,
    /// The root's own comes first.
    pub nodes: Vec<(NodeId, NodeHandle)>,
}

impl SceneInstance {
    /// Whether its root and the `SyncedNode` of that still exist.
    pub(crate) fn is_alive(&self) -> bool {
        let own = self.nodes.first();
        self.root.is_instance_valid() && own.is_some_and(|(_, own)| own.is_instance_valid())
    }
}

/// What was spawned and is in the tree. A scene may spawn others in its `_ready()`: they are proposed after it, since they may be below it.
#[derive(Debug)]
pub(crate) struct SpawnedInstance {
    pub spawner: SpawnerHandle,
    pub origin: Origin,
    pub instance: SceneInstance,
    /// Properties of its root that are set once.
    pub initial: Vec<PropertySpec>,
}

/// The data that is needed to spawn an instance again.
#[derive(Debug, Clone)]
pub(crate) struct PooledScene {
    pub id: NodeId,
    pub root: Gd<Node>,
    pub spawner: SpawnerHandle,
    /// The scene's index in the spawner's list.
    pub scene: u16,
    pub is_owned: bool,
    /// The properties that were set once, by the first spawn.
    pub initial: Vec<PropertySpec>,
}

/// A pooled scene that is in the tree again and is not proposed yet.
#[derive(Debug)]
pub(crate) struct ReturnedScene {
    pub pooled: PooledScene,
    pub instance: SceneInstance,
}

/// A `SyncedNode` that left the tree in this frame.
#[derive(Debug)]
pub(crate) struct Departure {
    pub id: NodeId,
    pub node: InstanceId,
    pub root: Option<Gd<Node>>,
    /// Where it was. If that left the tree, too, a whole level has ended.
    pub parent: Option<Gd<Node>>,
    pub path: String,
    /// The path of its root, with a slash at the end.
    pub root_path: String,
    /// Where its root was in the beginning, if every player's own scene has it.
    pub home: Option<String>,
    /// Whether every player's own scene has it, and this player controlled it.
    pub is_let_go: bool,
    pub may_write: bool,
    /// Whether it is a node of the scene that only the host may despawn, and this player is a
    /// guest.
    pub is_protected: bool,
    /// Whether its root is that of a scene that a script has opened, such as a level.
    pub is_opened_scene: bool,
    /// The number of its synced properties.
    pub listed: usize,
    /// Present for a node of the scene that the session has reparented.
    pub cargo: Option<Cargo>,
}

/// Where a node of the scene was in the beginning.
#[derive(Debug)]
pub(crate) struct HomePlace {
    /// The path below the tree's root.
    pub path: String,
    /// The scenes whose files may have it: the path of each one's root, and its file. The outermost comes first, since it may have changed what it takes
    /// from the others.
    pub scenes: Vec<(String, String)>,
}

#[derive(Debug)]
pub(crate) struct DetachedNode {
    /// The global transform, until the node is bound and its local values can be assumed.
    pub pose: Option<GlobalPose>,
    /// The confirmed values that the assumed ones replace.
    pub replaced: Vec<(PropertyId, Value, LogIndex)>,
    pub due_at: Micros,
    pub has_proposed: bool,
}
