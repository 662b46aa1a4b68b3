//! Implements the traits through which the lower layers use the classes.

use std::rc::Rc;

use godot::{classes::PackedScene, prelude::*};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    mutation::Origin,
    scene_file::SceneFile,
    time::Micros,
    value::Value,
    view::{Audience, VisibilityChange},
};
use synced_server_core::scene_rules::SpawnerPolicy;

use super::{grab::SyncedGrab, node::SyncedNode, spawner::SyncedSpawner, xr_tools::SyncedXrTools};
use crate::{
    engine::spawnable_scene::SceneFault,
    features::{
        holding::grab::{GrabClass, GrabHandle},
        xr_tools::{XrToolsClass, XrToolsHandle},
    },
    state::{
        ClassCasts, LastOwner, NodeClass, NodeHandle, PropertyList, ReplicationConfig, SpawnedPart,
        SpawnerClass, SpawnerHandle,
    },
};

pub(super) const CASTS: ClassCasts = ClassCasts {
    node: |any| Some(node(&any.clone().try_cast().ok()?)),
    spawner: |any| Some(spawner(&any.clone().try_cast().ok()?)),
};

pub(super) fn node(this: &Gd<SyncedNode>) -> NodeHandle {
    NodeHandle::new(this, Rc::new(this.clone()))
}

pub(super) fn spawner(this: &Gd<SyncedSpawner>) -> SpawnerHandle {
    SpawnerHandle::new(this, Rc::new(this.clone()))
}

pub(super) fn grab(this: &Gd<SyncedGrab>) -> GrabHandle {
    GrabHandle::new(this, Rc::new(this.clone()))
}

pub(super) fn xr_tools(this: &Gd<SyncedXrTools>) -> XrToolsHandle {
    XrToolsHandle::new(this, Rc::new(this.clone()))
}

impl NodeClass for Gd<SyncedNode> {
    fn derive_id(&self) {
        self.clone().bind_mut().derive_id();
    }

    fn id(&self) -> Option<NodeId> {
        self.bind().id()
    }

    fn get_root(&self) -> Option<Gd<Node>> {
        self.bind().get_root()
    }

    fn config(&self) -> ReplicationConfig {
        self.bind().config()
    }

    fn properties(&self) -> PropertyList {
        self.bind().properties()
    }

    fn assign(&self, spawned: SpawnedPart) {
        self.clone().bind_mut().assign(spawned);
    }

    fn spawned_with(&self) -> Option<NodeId> {
        self.bind().spawned_with()
    }

    fn assigned(&self) -> Option<SpawnedPart> {
        self.bind().assigned().cloned()
    }

    fn set_last_owner(&self, owner: Option<LastOwner>) {
        self.clone().bind_mut().set_last_owner(owner);
    }

    fn carries_over(&self) -> bool {
        self.bind().carries_over()
    }

    fn first_transform(&self) -> Option<Transform3D> {
        self.bind().first_transform()
    }

    fn mark_despawned(&self) {
        self.clone().bind_mut().mark_despawned();
    }

    fn is_despawned(&self) -> bool {
        self.bind().is_despawned()
    }

    fn audience(&self) -> Audience {
        self.bind().audience()
    }

    fn show_audience(&self, audience: Audience) {
        self.clone().bind_mut().show_audience(audience);
    }

    fn take_unsent(&self) -> Vec<VisibilityChange> {
        self.clone().bind_mut().take_unsent()
    }

    fn lacks_own_values(&self) -> bool {
        self.bind().lacks_own_values()
    }

    fn keep_own_values(&self, values: Vec<(PropertyId, Value)>) {
        self.clone().bind_mut().keep_own_values(values);
    }

    fn own_value(&self, property: PropertyId) -> Option<Value> {
        self.bind().own_value(property)
    }
}

impl SpawnerClass for Gd<SyncedSpawner> {
    fn derive_id(&self) {
        self.clone().bind_mut().derive_id();
    }

    fn id(&self) -> Option<SpawnerId> {
        self.bind().id()
    }

    fn assign(&self, id: SpawnerId) {
        self.clone().bind_mut().assign(id);
    }

    fn assigned_id(&self) -> Option<SpawnerId> {
        self.bind().assigned_id()
    }

    fn policy(&self) -> SpawnerPolicy {
        self.bind().policy()
    }

    fn spawn_parent(&self) -> Option<Gd<Node>> {
        self.bind().spawn_parent()
    }

    fn lists_property(&self, path: &str) -> bool {
        self.bind().lists_property(path)
    }

    fn listed_scenes(&self) -> Vec<String> {
        self.bind().listed_scenes()
    }

    fn plain_spawn_path(&self) -> String {
        self.bind().plain_spawn_path()
    }

    fn listed_file(&self, index: u16) -> SceneFile {
        self.bind().listed_file(index)
    }

    fn find_scene(&self, origin: Origin) -> Option<u16> {
        self.bind().find_scene(origin)
    }

    fn scene_index(&self, path: &str) -> Option<u16> {
        self.bind().scene_index(path)
    }

    fn load_scene(&self, index: u16) -> Result<Gd<PackedScene>, SceneFault> {
        SyncedSpawner::load_scene(self, index)
    }

    fn call_function(&self, data: &Variant) -> Result<Gd<Node>, SceneFault> {
        SyncedSpawner::call_function(self, data)
    }
}

impl GrabClass for Gd<SyncedGrab> {
    fn parts(&self) -> Result<(Gd<Node3D>, NodeHandle), String> {
        let (root, synced) = self.bind().parts()?;
        Ok((root, node(&synced)))
    }

    fn root(&self) -> Option<Gd<Node3D>> {
        self.bind().root().ok()
    }

    fn grip_points(&self) -> Vec<Gd<Node3D>> {
        self.bind().grip_nodes().flatten().collect()
    }

    fn throw(&self) -> (Micros, f32) {
        self.bind().throw()
    }

    fn keeps_ownership(&self) -> bool {
        self.bind().keeps_ownership()
    }

    fn is_shared(&self) -> bool {
        self.bind().is_shared()
    }

    fn travels(&self) -> bool {
        self.bind().travels()
    }

    fn grip_threshold(&self) -> f32 {
        self.bind().grip_threshold()
    }

    fn reach_of_grip(&self, before: f32, now: f32) -> Option<f32> {
        self.bind().reach_of_grip(before, now)
    }
}

impl XrToolsClass for Gd<SyncedXrTools> {
    fn claim_hands_spawner(&self, player: PlayerId) -> Option<SpawnerHandle> {
        let claimed = self.clone().bind_mut().claim_hands_spawner(player);
        claimed.as_ref().map(spawner)
    }

    fn set_shown_hands(&self, hands: Option<NodeId>) {
        self.clone().bind_mut().set_shown_hands(hands);
    }

    fn shown_hands(&self) -> Option<NodeId> {
        self.bind().shown_hands()
    }

    fn forget_hands(&self) {
        self.clone().bind_mut().forget_hands();
    }

    fn new_live_node(&self, properties: &[&str], players_can_despawn: bool) -> NodeHandle {
        node(&SyncedNode::for_live(properties, players_can_despawn))
    }
}
