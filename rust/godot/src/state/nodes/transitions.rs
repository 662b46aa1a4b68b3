//! Records of nodes that are being spawned, pooled, detached or removed.

use godot::prelude::*;
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{Origin, PropertySpec},
    time::Micros,
    value::Value,
};

use super::handles::{NodeHandle, SpawnerHandle};
use crate::engine::pose::GlobalPose;

/// A scene instance that is not in the tree yet, with an id for each of its `SyncedNode`s.
#[derive(Debug)]
pub(crate) struct SceneInstance {
    pub root: Gd<Node>,
    pub owner: PlayerId,
    /// The root's `SyncedNode` comes first.
    pub nodes: Vec<(NodeId, NodeHandle)>,
}

impl SceneInstance {
    /// Whether the root and its `SyncedNode` still exist.
    pub(crate) fn is_alive(&self) -> bool {
        let own = self.nodes.first();
        self.root.is_instance_valid() && own.is_some_and(|(_, own)| own.is_instance_valid())
    }
}

/// A spawned instance that is in the tree. Scenes that it spawns in its `_ready()` are proposed
/// after it, because they may be its descendants.
#[derive(Debug)]
pub(crate) struct SpawnedInstance {
    pub spawner: SpawnerHandle,
    pub origin: Origin,
    pub instance: SceneInstance,
    /// The spawn properties, which are set only once.
    pub initial: Vec<PropertySpec>,
}

/// The data needed to spawn an instance again.
#[derive(Debug, Clone)]
pub(crate) struct PooledScene {
    pub id: NodeId,
    pub root: Gd<Node>,
    pub spawner: SpawnerHandle,
    /// The scene's index in the spawner's list.
    pub scene: u16,
    pub is_owned: bool,
    /// The spawn properties of the original spawn.
    pub initial: Vec<PropertySpec>,
}

/// A pooled scene that is back in the tree but has not been proposed yet.
#[derive(Debug)]
pub(crate) struct ReturnedScene {
    pub pooled: PooledScene,
    pub instance: SceneInstance,
}

/// A `SyncedNode` that left the tree in this frame.
#[derive(Debug)]
pub(crate) struct Departure {
    /// The last values of this player's streams that the leader will not confirm by itself.
    pub last_values: Vec<(PropertyId, Value)>,
    pub id: NodeId,
    pub node: InstanceId,
    pub root: Option<Gd<Node>>,
    /// The root's former parent. If it also left the tree, a whole level was unloaded.
    pub parent: Option<Gd<Node>>,
    pub path: String,
    /// The root's path, with a trailing slash.
    pub root_path: String,
    /// The root's original path, if the node is part of every player's scene.
    pub home: Option<String>,
    /// Whether the node is a scene node that this player controlled.
    pub is_let_go: bool,
    pub may_write: bool,
    /// Whether only the host may despawn this scene node, and this player is a guest.
    pub is_protected: bool,
    /// Whether the root is the root of a scene that a script has loaded, such as a level.
    pub is_opened_scene: bool,
    /// The number of synced properties.
    pub listed: usize,
    /// Whether the node is a scene node that the session has reparented.
    pub outlasts_parent: bool,
    /// The pose of such a node.
    pub pose: Option<GlobalPose>,
}

/// The original location of a scene node.
#[derive(Debug)]
pub(crate) struct HomeLocation {
    /// The instance of the level around the node.
    pub level: Option<InstanceId>,
    /// The path below the tree's root.
    pub path: String,
    /// The scenes whose files may contain the node, as `(root path, file)` pairs. The outermost
    /// scene comes first, because it may override the scenes that it instantiates.
    pub scenes: Vec<(String, String)>,
}

#[derive(Debug)]
pub(crate) struct DetachedNode {
    /// The global transform. Kept until the node is bound and its local values can be computed.
    pub pose: Option<GlobalPose>,
    /// The confirmed values that were replaced by provisional values.
    pub replaced: Vec<(PropertyId, Value, LogIndex)>,
    pub due_at: Micros,
    pub has_proposed: bool,
}
