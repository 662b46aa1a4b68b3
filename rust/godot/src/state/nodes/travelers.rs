//! The nodes that players take from one level or room to another.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use godot::prelude::*;
use synced_protocol::{
    attachment::Attachment,
    id::{NodeId, SpawnerId},
    time::Micros,
};

use super::handles::SpawnerHandle;
use crate::tracker::TrackerTarget;

/// Recognizes one of this player's holders among new instances.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HolderKey {
    pub tracker: Option<TrackerTarget>,
    /// The file of the spawned scene with the path in it, or else the id of a scene node.
    pub place: Result<(GString, String), NodeId>,
}

/// A node that this player takes along.
#[derive(Debug, Clone)]
pub(crate) struct Journey {
    pub stage: Stage,
    /// The attachment that the node gets back.
    pub attachment: Attachment,
    pub key: Option<HolderKey>,
}

/// The stages of a journey. It begins with `Leaving` or `ChangingRoom`.
#[derive(Debug, Clone)]
pub(crate) enum Stage {
    /// The node's scene was unloaded, but may only be reloading.
    Leaving(Rc<Origin>),
    /// The node is on its way into transit, or there.
    InTransit(Rc<Origin>),
    /// The node is on its way to this place.
    Entering(Rc<Origin>),
    ChangingRoom,
    /// The node has this id now, and waits for its holder until this local time.
    Arrived(NodeId, Micros),
}

/// Where a journey between levels has begun. The nodes may have been freed.
#[derive(Debug)]
pub(crate) struct Origin {
    pub level: Gd<Node>,
    pub level_name: String,
    /// The former ancestors, nearest first, each with its children at that time.
    pub ancestors: Vec<(Gd<Node>, Vec<InstanceId>)>,
}

#[derive(Debug, Default)]
pub(crate) struct Travelers {
    /// By the id that each node had at the start.
    journeys: BTreeMap<NodeId, Journey>,
    /// The instances outside the tree, whose nodes are in no level that this game has open.
    parked: BTreeMap<NodeId, Gd<Node>>,
    /// The instances that have left the tree in this frame, and are parked if their parents follow.
    leaving: Vec<Gd<Node>>,
    /// The scene nodes whose instance has come from another level.
    visitors: BTreeSet<NodeId>,
    /// The spawners of closed levels, outside the tree.
    spawners: BTreeMap<SpawnerId, SpawnerHandle>,
}

impl Travelers {
    pub(crate) fn journey(&self, id: NodeId) -> Option<&Journey> {
        self.journeys.get(&id)
    }

    pub(crate) fn journeys(&self) -> Vec<(NodeId, Journey)> {
        self.journeys
            .iter()
            .map(|(id, journey)| (*id, journey.clone()))
            .collect()
    }

    pub(crate) fn begin(&mut self, id: NodeId, journey: Journey) {
        self.journeys.insert(id, journey);
    }

    pub(crate) fn advance(&mut self, id: NodeId, stage: Stage) {
        if let Some(journey) = self.journeys.get_mut(&id) {
            journey.stage = stage;
        }
    }

    pub(crate) fn finish(&mut self, id: NodeId) {
        self.journeys.remove(&id);
    }

    /// Returns the present id of a node that waits for its holder.
    pub(crate) fn arrived(&self, id: NodeId) -> Option<NodeId> {
        match self.journey(id)?.stage {
            Stage::Arrived(now, _) => Some(now),
            _ => None,
        }
    }

    pub(crate) fn add_leaving(&mut self, root: Gd<Node>) {
        self.leaving.push(root);
    }

    pub(crate) fn end_frame(&mut self) {
        self.leaving.clear();
    }

    /// Whether a node that has left the tree is part of an instance that is parked, or may be.
    pub(crate) fn may_travel(&self, node: &Gd<Node>) -> bool {
        self.shelters(node) || contains(self.leaving.iter(), node)
    }

    pub(crate) fn park(&mut self, id: NodeId, root: Gd<Node>) {
        self.parked.insert(id, root);
    }

    pub(crate) fn parked(&self, id: NodeId) -> Option<&Gd<Node>> {
        self.parked.get(&id).filter(|root| root.is_instance_valid())
    }

    /// Whether a node outside the tree is part of a parked instance.
    pub(crate) fn shelters(&self, node: &Gd<Node>) -> bool {
        contains(self.parked.values(), node)
    }

    /// Returns a parked instance, unless the game has freed it or put it back.
    pub(crate) fn unpark(&mut self, id: NodeId) -> Option<Gd<Node>> {
        self.parked.remove(&id).filter(is_orphan)
    }

    pub(crate) fn add_visitor(&mut self, id: NodeId) {
        self.visitors.insert(id);
    }

    pub(crate) fn take_visitor(&mut self, id: NodeId) -> bool {
        self.visitors.remove(&id)
    }

    /// The parked nodes and the visitors.
    pub(crate) fn instances(&self) -> impl Iterator<Item = NodeId> {
        self.parked.keys().chain(&self.visitors).copied()
    }

    pub(crate) fn spawner(&self, id: SpawnerId) -> Option<&SpawnerHandle> {
        self.spawners.get(&id)
    }

    pub(crate) fn add_spawner(&mut self, id: SpawnerId, spawner: SpawnerHandle) {
        self.spawners.insert(id, spawner);
    }

    /// Ends the journeys between levels. The caller must free the returned nodes.
    pub(crate) fn end_session(&mut self) -> Vec<Gd<Node>> {
        self.journeys
            .retain(|_, journey| matches!(journey.stage, Stage::ChangingRoom));
        let spawners = std::mem::take(&mut self.spawners)
            .into_values()
            .map(|spawner| spawner.node().clone());
        std::mem::take(&mut self.parked)
            .into_values()
            .chain(spawners)
            .filter(is_orphan)
            .collect()
    }
}

fn is_orphan(node: &Gd<Node>) -> bool {
    node.is_instance_valid() && node.get_parent().is_none()
}

fn contains<'a>(mut roots: impl Iterator<Item = &'a Gd<Node>>, node: &Gd<Node>) -> bool {
    node.is_instance_valid()
        && roots.any(|root| root.is_instance_valid() && (root == node || root.is_ancestor_of(node)))
}
