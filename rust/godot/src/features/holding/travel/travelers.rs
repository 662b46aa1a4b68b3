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

use crate::{state::SpawnerHandle, tracker::TrackerTarget};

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
    /// `None` unless the node was in a hand, and has left that.
    pub resumer: Option<Resumer>,
    /// The part that is held, if the node is only the whole around that.
    pub lead: Option<NodeId>,
}

/// What takes a node into its hand again after a journey.
#[derive(Debug, Clone)]
pub(crate) enum Resumer {
    Grab(Trigger),
    Toolkit(OwnHolder),
}

/// What has started the hold of a `SyncedGrab`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trigger {
    Script,
    /// Auto-grab also ends the hold, when the grip opens.
    AutoGrab,
}

/// One of this player's XR Tools holders, in a form that outlasts a level.
#[derive(Debug, Clone)]
pub(crate) struct OwnHolder {
    pub held: NodeId,
    pub node: Rc<Gd<Node3D>>,
    /// The path from the `XROrigin3D`.
    pub path: Option<NodePath>,
    /// The scene file and the script of the held pickable.
    pub kind: (GString, Option<InstanceId>),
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
    /// The node travels as a part of its whole, which has a journey of its own.
    Within,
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

    /// Returns `false` if the node is on no journey.
    pub(crate) fn resume_with(&mut self, id: NodeId, resumer: Resumer) -> bool {
        let journey = self.journeys.get_mut(&self.key(id));
        journey
            .map(|journey| journey.resumer = Some(resumer))
            .is_some()
    }

    pub(crate) fn rename(&mut self, former: NodeId, id: NodeId) {
        for journey in self.journeys.values_mut() {
            let names = [&mut journey.id, &mut journey.attachment.mount.holder.anchor];
            names
                .into_iter()
                .chain(&mut journey.lead)
                .filter(|name| **name == former)
                .for_each(|name| *name = id);
        }
    }

    pub(crate) fn finish(&mut self, id: NodeId) {
        self.journeys.remove(&self.key(id));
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
        self.journeys.retain(|_, journey| match journey.stage {
            Stage::ChangingRoom => true,
            Stage::Arrived(_) => journey.id.is_derived(),
            _ => false,
        });
        self.sought.clear();
        let spawners = std::mem::take(&mut self.spawners).into_values();
        spawners.map(|spawner| spawner.node().clone()).collect()
    }
}
