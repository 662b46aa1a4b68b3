//! Records of nodes that are being spawned, pooled or detached.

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
    /// The id, and the number of the session in which it is valid.
    pub id: NodeId,
    pub session: u64,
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

/// This player's instances that are in the tree, and have yet to be proposed.
#[derive(Debug, Default)]
pub(crate) struct UnsentSpawns {
    /// Those that were spawned while another was entering the tree. That one is proposed first.
    nested: Option<Vec<SpawnedInstance>>,
    returned: Vec<ReturnedScene>,
}

impl UnsentSpawns {
    /// Replaces the list that collects nested spawns, and returns the previous list.
    pub(crate) const fn replace_nested(
        &mut self,
        list: Option<Vec<SpawnedInstance>>,
    ) -> Option<Vec<SpawnedInstance>> {
        std::mem::replace(&mut self.nested, list)
    }

    /// That list, while a scene that this player spawns is entering the tree.
    pub(crate) const fn nested(&mut self) -> Option<&mut Vec<SpawnedInstance>> {
        self.nested.as_mut()
    }

    pub(crate) const fn returned(&mut self) -> &mut Vec<ReturnedScene> {
        &mut self.returned
    }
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
