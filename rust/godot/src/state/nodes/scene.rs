//! The `SyncedNode`s and `SyncedSpawner`s in the local scene tree.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    rc::Rc,
};

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    limits::MAX_NODES,
};
use synced_scene::{IdHasher, NodeMap, PropertyKey, visits};

use super::{
    handles::SpawnerHandle,
    scene_node::{Activity, SceneNode},
    snapshot::Snapshot,
};
use crate::{
    engine::transform_listener,
    state::values::{live_property::LiveProperty, synced_property::SyncedProperty},
    tracker::Tracker,
};

/// Every synced node in the scene, whether or not it is in the session.
#[derive(Debug, Default)]
pub(crate) struct SceneNodes {
    /// A node is large, and the table's spare slots would count against the session's memory.
    nodes: NodeMap<Box<SceneNode>>,
    spawners: HashMap<SpawnerId, SpawnerHandle, IdHasher>,
    /// The values of the nodes whose binding is spread over frames.
    snapshots: BTreeMap<NodeId, Rc<Snapshot>>,
    /// The node that is being reparented. Its descendants stay registered while they leave and
    /// reenter the tree.
    moving: Option<Gd<Node>>,
    /// Whether the currently running scripts make the same changes for every player.
    runs_shared_code: bool,
    /// The nodes with a tracker. Most nodes have none.
    tracked: Vec<NodeId>,
    /// The shared bodies that are not dormant. A removed one stays until the next physics tick.
    active_bodies: BTreeSet<NodeId>,
    /// The nodes whose contacts are confirmed, except for the dormant bodies that nobody moves.
    confirming: BTreeSet<NodeId>,
    /// Their number, including those bodies.
    confirming_count: usize,
    /// The movable nodes that [may be characters](SceneNode::may_be_character).
    characters: BTreeSet<NodeId>,
    generation: u64,
    /// The nodes whose properties have to be listed or read again.
    stale: StaleNodes,
    /// Whether the engine has reported a movement since [`Self::take_moved`].
    has_moved: bool,
    /// The nodes that rest in their holders, and those of them that have woken since.
    undisturbed: HashSet<NodeId, IdHasher>,
    disturbed: Vec<NodeId>,
}

/// The nodes that have woken, or whose binding or permissions have changed, since change detection
/// last ran.
#[derive(Debug, Default)]
struct StaleNodes {
    /// May contain duplicates.
    nodes: Vec<NodeId>,
    /// Whether all nodes are stale, regardless of the list.
    is_all: bool,
}

impl StaleNodes {
    fn add(&mut self, id: NodeId) {
        // Without a session, the list is never drained.
        self.is_all |= self.nodes.len() > 4 * MAX_NODES;
        if !self.is_all && self.nodes.last() != Some(&id) {
            self.nodes.push(id);
        }
    }
}

impl SceneNodes {
    pub(crate) fn get(&self, id: NodeId) -> Option<&SceneNode> {
        self.nodes.get(&id).map(Box::as_ref)
    }

    /// Wakes the node for change detection and physics, because the caller may change it.
    pub(crate) fn get_mut(&mut self, id: NodeId) -> Option<&mut SceneNode> {
        let node = self.nodes.get_mut(&id)?;
        if node.activity() == Activity::Resting {
            self.stale.add(id);
        }
        node.set_activity(Activity::Changed);
        if !self.undisturbed.is_empty() {
            self.disturbed.extend(self.undisturbed.take(&id));
        }
        if node.body().is_some() && self.active_bodies.insert(id) {
            self.confirming
                .extend(node.config().confirms_contacts.then_some(id));
        }
        Some(node)
    }

    /// Like [`Self::get_mut`], for the passes that let nodes rest. It does not wake the node.
    pub(crate) fn visit(&mut self, id: NodeId) -> Option<&mut SceneNode> {
        self.nodes.get_mut(&id).map(Box::as_mut)
    }

    pub(crate) fn wake(&mut self, id: NodeId) {
        self.get_mut(id);
    }

    /// Wakes the nodes whose movement the engine has reported.
    pub(crate) fn wake_moved(&mut self) {
        while let Some(id) = transform_listener::next_moved() {
            self.wake(id);
            self.has_moved = true;
        }
    }

    /// Like [`Self::wake_moved`]. Returns whether any node has moved since the last call.
    pub(crate) fn take_moved(&mut self) -> bool {
        self.wake_moved();
        std::mem::take(&mut self.has_moved)
    }

    /// Has [`Self::next_disturbed`] return a node once it wakes or is removed.
    pub(crate) fn watch_for_disturbance(&mut self, id: NodeId) {
        self.undisturbed.insert(id);
    }

    pub(crate) fn next_disturbed(&mut self) -> Option<NodeId> {
        self.disturbed.pop()
    }

    /// The node, unless it or its root was freed.
    pub(crate) fn alive(&self, id: NodeId) -> Option<&SceneNode> {
        self.get(id).filter(|node| node.is_alive())
    }

    pub(crate) fn contains(&self, id: NodeId) -> bool {
        self.nodes.contains_key(&id)
    }

    pub(crate) fn len(&self) -> usize {
        self.nodes.len()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &SceneNode)> {
        visits::add(self.nodes.len());
        self.nodes.iter().map(|(id, node)| (*id, node.as_ref()))
    }

    /// Wakes no node.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut SceneNode)> {
        visits::add(self.nodes.len());
        self.nodes.iter_mut().map(|(id, node)| (*id, node.as_mut()))
    }

    /// The nodes with a tracker.
    pub(crate) fn trackers(&self) -> impl Iterator<Item = (NodeId, &SceneNode, &Tracker)> {
        self.tracked.iter().filter_map(|id| {
            let node = self.get(*id)?;
            Some((*id, node, node.tracker()?))
        })
    }

    /// Calls `f` for each node that has a tracker.
    pub(crate) fn for_each_tracker(&mut self, mut f: impl FnMut(&mut SceneNode)) {
        for id in &self.tracked {
            if let Some(node) = self.nodes.get_mut(id) {
                f(node);
            }
        }
    }

    /// The shared bodies that are not dormant.
    pub(crate) const fn active_bodies(&self) -> &BTreeSet<NodeId> {
        &self.active_bodies
    }

    /// Leaves a body out of the physics ticks until it is woken.
    pub(crate) fn deactivate_body(&mut self, id: NodeId) {
        self.active_bodies.remove(&id);
        let ownership = self.get(id).and_then(SceneNode::ownership);
        if ownership.is_some_and(|ownership| ownership.sender() == PlayerId::SERVER) {
            self.confirming.remove(&id);
        }
    }

    /// The nodes whose contacts are confirmed, except for the dormant bodies that nobody moves.
    pub(crate) const fn confirming(&self) -> &BTreeSet<NodeId> {
        &self.confirming
    }

    /// The movable nodes that [may be characters](SceneNode::may_be_character).
    pub(crate) const fn characters(&self) -> &BTreeSet<NodeId> {
        &self.characters
    }

    pub(crate) const fn has_confirming(&self) -> bool {
        self.confirming_count > 0
    }

    pub(crate) fn for_each_active_body(&mut self, mut f: impl FnMut(NodeId, &mut SceneNode)) {
        for id in &self.active_bodies {
            if let Some(node) = self.nodes.get_mut(id) {
                f(*id, node);
            }
        }
    }

    pub(crate) fn insert(&mut self, id: NodeId, node: SceneNode) {
        self.remove(id);
        if node.config().confirms_contacts {
            self.confirming.insert(id);
            self.confirming_count += 1;
        }
        if node.config().has_live_position() && node.may_be_character() {
            self.characters.insert(id);
        }
        self.tracked.extend(node.tracker().is_some().then_some(id));
        self.nodes.insert(id, Box::new(node));
    }

    pub(crate) fn remove(&mut self, id: NodeId) -> Option<SceneNode> {
        self.changed(id);
        let node = *self.nodes.remove(&id)?;
        self.disturbed.extend(self.undisturbed.take(&id));
        self.snapshots.remove(&id);
        self.characters.remove(&id);
        self.confirming.remove(&id);
        self.confirming_count -= usize::from(node.config().confirms_contacts);
        if node.tracker().is_some() {
            self.tracked.retain(|tracked| *tracked != id);
        }
        Some(node)
    }

    /// The properties of a bound node. Empty for any other node.
    pub(crate) fn properties_mut(&mut self, id: NodeId) -> &mut [SyncedProperty] {
        let binding = self.get_mut(id).and_then(SceneNode::binding_mut);
        binding.map_or(&mut [], |binding| binding.properties_mut())
    }

    pub(crate) fn property(&self, at: PropertyKey) -> Option<&SyncedProperty> {
        let properties = self.get(at.node)?.binding()?.properties();
        properties.get(usize::from(at.property.0))
    }

    pub(crate) fn property_mut(&mut self, at: PropertyKey) -> Option<&mut SyncedProperty> {
        let binding = self.get_mut(at.node)?.binding_mut()?;
        binding.property_mut(at.property)
    }

    /// Whether this player has streamed a live property since it was last confirmed.
    pub(crate) fn has_streamed(&self, at: PropertyKey) -> bool {
        let binding = self.get(at.node).and_then(SceneNode::binding);
        let property =
            binding.and_then(|binding| binding.properties().get(usize::from(at.property.0)));
        property
            .and_then(SyncedProperty::live)
            .is_some_and(LiveProperty::has_streamed)
    }

    /// Increases when nodes are added, removed or bound, or change owner. Passes then rebuild their
    /// lists.
    pub(crate) const fn generation(&self) -> u64 {
        self.generation
    }

    /// Records that a node was added, removed or bound, or has changed owner.
    pub(crate) fn changed(&mut self, id: NodeId) {
        self.generation += 1;
        self.recheck(id);
    }

    /// Marks all nodes as changed.
    pub(crate) const fn all_changed(&mut self) {
        self.generation += 1;
        self.stale.is_all = true;
    }

    /// Schedules all of the node's properties to be read again, even those that are usually
    /// skipped.
    pub(crate) fn recheck(&mut self, id: NodeId) {
        self.wake(id);
        self.stale.add(id);
    }

    /// Moves the stale nodes into an `empty` list. Returns whether all others are stale too.
    pub(super) const fn take_stale(&mut self, empty: &mut Vec<NodeId>) -> bool {
        std::mem::swap(&mut self.stale.nodes, empty);
        std::mem::replace(&mut self.stale.is_all, false)
    }

    /// The spawner, unless it was freed.
    pub(crate) fn spawner(&self, id: SpawnerId) -> Option<&SpawnerHandle> {
        let spawner = self.spawners.get(&id);
        spawner.filter(|spawner| spawner.is_instance_valid())
    }

    pub(crate) fn spawners(&self) -> impl Iterator<Item = &SpawnerHandle> {
        let spawners = self.spawners.values();
        spawners.filter(|spawner| spawner.is_instance_valid())
    }

    pub(crate) fn add_spawner(&mut self, id: SpawnerId, spawner: SpawnerHandle) {
        self.spawners.insert(id, spawner);
    }

    pub(crate) const fn snapshots(&self) -> &BTreeMap<NodeId, Rc<Snapshot>> {
        &self.snapshots
    }

    pub(crate) const fn snapshots_mut(&mut self) -> &mut BTreeMap<NodeId, Rc<Snapshot>> {
        &mut self.snapshots
    }

    pub(crate) fn remove_spawner(&mut self, id: SpawnerId) {
        self.spawners.remove(&id);
    }

    /// Whether the node or one of its ancestors is being reparented.
    pub(crate) fn is_moving(&self, node: &Gd<Node>) -> bool {
        let moving = self.moving.as_ref();
        let moving = moving.filter(|moving| moving.is_instance_valid());
        moving.is_some_and(|moving| moving == node || moving.is_ancestor_of(node))
    }

    pub(crate) const fn runs_shared_code(&self) -> bool {
        self.runs_shared_code
    }

    /// Returns the previous value.
    pub(crate) const fn set_runs_shared_code(&mut self, is_shared: bool) -> bool {
        std::mem::replace(&mut self.runs_shared_code, is_shared)
    }

    /// Sets the node that is being reparented, and returns the previous one.
    pub(crate) const fn set_moving(&mut self, node: Option<Gd<Node>>) -> Option<Gd<Node>> {
        std::mem::replace(&mut self.moving, node)
    }
}
