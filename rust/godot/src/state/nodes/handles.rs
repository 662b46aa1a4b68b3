//! The interfaces through which the lower layers use `SyncedNode` and `SyncedSpawner`.

use godot::{classes::PackedScene, prelude::*};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    mutation::Origin,
    scene_file::SceneFile,
    value::Value,
    view::{Audience, VisibilityChange},
};
use synced_server_core::scene_rules::SpawnerPolicy;

use super::replication_config::{PropertyList, ReplicationConfig};
use crate::engine::{handle::Handle, spawnable_scene::SceneFault};

/// A `SyncedNode`.
pub(crate) type NodeHandle = Handle<dyn NodeClass>;
/// A `SyncedSpawner`.
pub(crate) type SpawnerHandle = Handle<dyn SpawnerClass>;

/// The identity assigned to a node of a spawned scene before it enters the tree.
#[derive(Debug, Clone)]
pub(crate) struct SpawnedPart {
    pub id: NodeId,
    /// The id of the scene's root.
    pub scene: NodeId,
    pub owner: PlayerId,
    /// The position among the scene's nodes, in spawn order.
    pub index: usize,
    /// The path below the scene's root from which the id of a part is derived.
    pub path: String,
}

/// The methods of `SyncedNode`. They run no scripts.
pub(crate) trait NodeClass {
    /// The node's id while it is registered.
    fn id(&self) -> Option<NodeId>;
    /// Derives the id from the path again, after the root of that path has changed.
    fn derive_id(&self);
    /// The node whose properties are synced.
    fn get_root(&self) -> Option<Gd<Node>>;
    /// The settings from the inspector.
    fn config(&self) -> ReplicationConfig;
    /// The properties of [`Self::config`], which are cheaper to get alone.
    fn properties(&self) -> PropertyList;
    /// Makes the node a part of a spawned scene, before it enters the tree.
    fn assign(&self, spawned: SpawnedPart);
    /// The root of the spawned scene that contains the node.
    fn spawned_with(&self) -> Option<NodeId>;
    /// The identity from [`Self::assign`].
    fn assigned(&self) -> Option<SpawnedPart>;
    /// Sets the owner that scripts see while they are told that the node is gone.
    fn set_last_owner(&self, owner: Option<LastOwner>);
    /// Whether the node keeps its state when a session ends.
    fn carries_over(&self) -> bool;
    /// The local transform with which the root has first entered the tree, if it is a rigid body.
    fn first_transform(&self) -> Option<Transform3D>;
    fn mark_despawned(&self);
    /// Whether the session has despawned the node, which is about to be freed.
    fn is_despawned(&self) -> bool;
    /// The present values of the visibility settings that can change at run time.
    fn audience(&self) -> Audience;
    /// Sets the values of [`Self::audience`] without proposing them.
    fn show_audience(&self, audience: Audience);
    /// Takes the changes of visibility that were made while the node was not in the session.
    fn take_unsent(&self) -> Vec<VisibilityChange>;
    /// Whether the node has owner-only properties whose values in the scene are not recorded.
    fn lacks_own_values(&self) -> bool;
    fn keep_own_values(&self, values: Vec<(PropertyId, Value)>);
    /// The recorded value of an owner-only property.
    fn own_value(&self, property: PropertyId) -> Option<Value>;
}

/// The methods of `SyncedSpawner`.
pub(crate) trait SpawnerClass {
    /// The spawner's id while it is in the tree.
    fn id(&self) -> Option<SpawnerId>;
    /// Derives the id from the path again, after the root of that path has changed.
    fn derive_id(&self);
    /// Makes the spawner a part of a spawned scene, before it enters the tree.
    fn assign(&self, id: SpawnerId);
    /// The id from [`Self::assign`].
    fn assigned_id(&self) -> Option<SpawnerId>;
    /// The settings that servers enforce.
    fn policy(&self) -> SpawnerPolicy;
    /// The node to which spawned scenes are added.
    fn spawn_parent(&self) -> Option<Gd<Node>>;
    /// Loads the scene at an index of `spawnable_scenes`. May run scripts.
    fn load_scene(&self, index: u16) -> Result<Gd<PackedScene>, SceneFault>;
    /// Calls `spawn_function`. Runs a script.
    fn call_function(&self, data: &Variant) -> Result<Gd<Node>, SceneFault>;
    /// Whether `spawn_properties` contains a canonical path.
    fn lists_property(&self, path: &str) -> bool;
    /// The files of `spawnable_scenes`.
    fn listed_scenes(&self) -> Vec<String>;
    /// `spawn_path` without unique names.
    fn plain_spawn_path(&self) -> String;
    /// The file at an index of `spawnable_scenes`; unknown if the index is out of range.
    fn listed_file(&self, index: u16) -> SceneFile;
    /// The present index of a spawned scene, or `None` if its file is no longer listed.
    fn find_scene(&self, origin: Origin) -> Option<u16>;
    /// The index of a scene file or UID in `spawnable_scenes`.
    fn scene_index(&self, path: &str) -> Option<u16>;
}

/// Casts that return `None` for a node of another class.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ClassCasts {
    pub node: fn(&Gd<Node>) -> Option<NodeHandle>,
    pub spawner: fn(&Gd<Node>) -> Option<SpawnerHandle>,
}

/// The ownership of a node at the moment when it left the session or the view.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LastOwner {
    pub player: PlayerId,
    pub is_gift: bool,
}
