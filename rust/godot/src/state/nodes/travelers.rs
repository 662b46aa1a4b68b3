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
    /// The node's present id. It gets a new one in another room, or when it leaves its level.
    pub id: NodeId,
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
    /// The node waits for its holder until this local time.
    Arrived(Micros),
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
    /// The nodes whose instance or spawner must be looked for in the levels' files.
    sought: BTreeSet<NodeId>,
    /// The spawners of closed levels, outside the tree.
    spawners: BTreeMap<SpawnerId, SpawnerHandle>,
}

impl Travelers {
    /// The key of a node's journey, by its first or its present id.
    fn key(&self, id: NodeId) -> NodeId {
        let mut journeys = self.journeys.iter();
        journeys
            .find(|(_, journey)| journey.id == id)
            .map_or(id, |(key, _)| *key)
    }

    pub(crate) fn journey(&self, id: NodeId) -> Option<&Journey> {
        self.journeys.get(&self.key(id))
    }

    pub(crate) fn journeys(&self) -> Vec<Journey> {
        self.journeys.values().cloned().collect()
    }

    pub(crate) fn begin(&mut self, id: NodeId, journey: Journey) {
        self.journeys.insert(self.key(id), journey);
    }

    pub(crate) fn advance(&mut self, id: NodeId, stage: Stage) {
        if let Some(journey) = self.journeys.get_mut(&self.key(id)) {
            journey.stage = stage;
        }
    }

    pub(crate) fn rename(&mut self, former: NodeId, id: NodeId) {
        for journey in self.journeys.values_mut() {
            let names = [&mut journey.id, &mut journey.attachment.mount.holder.anchor];
            names
                .into_iter()
                .filter(|name| **name == former)
                .for_each(|name| *name = id);
        }
    }

    pub(crate) fn finish(&mut self, id: NodeId) {
        self.journeys.remove(&self.key(id));
    }

    /// Returns the present id of a node that waits for its holder.
    pub(crate) fn arrived(&self, id: NodeId) -> Option<NodeId> {
        let journey = self.journey(id)?;
        matches!(journey.stage, Stage::Arrived(_)).then_some(journey.id)
    }

    pub(crate) const fn sought(&mut self) -> &mut BTreeSet<NodeId> {
        &mut self.sought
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
        self.sought.clear();
        let spawners = std::mem::take(&mut self.spawners).into_values();
        spawners.map(|spawner| spawner.node().clone()).collect()
    }
}
