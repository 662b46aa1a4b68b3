//! Nodes that wait to be bound or instantiated.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{id::NodeId, mutation::ParentRef};

use crate::{
    scene::{
        carried::DetachedNodes, departure::Departure, pool::ReturnedScene, returning::HomePlace,
    },
    send::spawn::SpawnedInstance,
};

/// Nodes for which the scene or the session is not ready yet.
#[derive(Debug, Default)]
pub(crate) struct WaitingNodes {
    /// `SyncedNode`s in the scene that the next binding pass tries to bind.
    pub unbound: BTreeSet<NodeId>,
    /// Spawned nodes whose spawner or parent is not in the scene here yet.
    pub uninstantiated: BTreeSet<NodeId>,
    /// `SyncedNode`s in the scene whose parent in the session is not in the scene.
    pub parentless: BTreeSet<NodeId>,
    /// Despawned parts of spawned scenes, which are removed with their scene's root.
    pub postponed_parts: BTreeSet<NodeId>,
    /// Nodes whose scene has ended here, while the session still has them.
    pub ending: BTreeSet<NodeId>,
    /// Nodes whose scene has ended for the host, but not here: the newer ones, and the older ones. If nobody adds them to the session anew,
    /// this player does.
    pub ended: [Vec<NodeId>; 2],
    /// Where the nodes of the scene belong that were despawned.
    pub away: BTreeMap<NodeId, HomePlace>,
    /// Those of them that may come back, by their paths.
    pub returning: BTreeMap<String, HomePlace>,
    /// What has left the tree since the last frame.
    pub departed: Vec<Departure>,
    /// What was spawned while a spawned scene entered the tree, which has to be proposed first.
    pub spawned_within: Option<Vec<SpawnedInstance>>,
    /// Nodes that have left the tree and come back.
    pub moved: BTreeSet<NodeId>,
    /// Nodes that were taken out of a carrier that the game has freed.
    pub unloaded: BTreeSet<NodeId>,
    /// In a hosting game: the nodes of the scene that a guest has declared and that were not bound
    /// here yet, each with the parent that it was declared below.
    pub unchecked: BTreeMap<NodeId, ParentRef>,
    /// Pooled scenes that are in the tree again, and have to be proposed.
    pub returned: Vec<ReturnedScene>,
    /// Nodes that have lost their carrier, and wait for their new transform.
    pub detached: DetachedNodes,
}

impl WaitingNodes {
    /// Whether nodes have left the tree or are about to come back, which the end of the frame sees to.
    pub(crate) fn has_changes(&self) -> bool {
        !self.departed.is_empty() || !self.returning.is_empty()
    }

    /// Has nodes of the scene come back that were despawned.
    pub(crate) fn bring_back(&mut self, nodes: &[NodeId]) {
        let places = nodes.iter().filter_map(|id| self.away.remove(id));
        let places = places.map(|place| (place.path().to_owned(), place));
        self.returning.extend(places);
    }
}
