//! Nodes that wait to be bound or instantiated, and what was reported about them.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::id::{NodeId, SpawnerId};

use super::synced_property::PropertyKey;
use crate::{departure::Departure, returning::HomePlace, spawn::SpawnedInstance};

/// Nodes for which the scene or the session is not ready yet.
#[derive(Debug, Default)]
pub(crate) struct WaitingNodes {
    /// `SyncedNode`s in the scene that the next binding pass tries to bind.
    pub unbound: BTreeSet<NodeId>,
    /// Spawned nodes whose spawner or parent is not in the scene here yet.
    pub uninstantiated: BTreeSet<NodeId>,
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
}

/// Errors that are reported once in a session, since they would come again every frame.
#[derive(Debug, Default)]
pub(crate) struct ReportedErrors {
    missing_parents: BTreeSet<NodeId>,
    refused_properties: BTreeSet<PropertyKey>,
    implausible_bodies: BTreeSet<NodeId>,
    denied_requests: BTreeSet<NodeId>,
    refused_despawns: BTreeSet<NodeId>,
    refused_teleports: BTreeSet<NodeId>,
    forbidden_spawners: BTreeSet<Option<SpawnerId>>,
    has_other_settings: bool,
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

impl ReportedErrors {
    /// Forgets a despawned node: a server can spawn any number of them without a parent.
    pub(crate) fn forget(&mut self, node: NodeId) {
        self.missing_parents.remove(&node);
    }

    /// Returns whether this is the first time that the node's parent is missing.
    pub(crate) fn missing_parent(&mut self, node: NodeId) -> bool {
        self.missing_parents.insert(node)
    }

    /// Returns whether this is the first time that the session has a node with other settings than the scene.
    pub(crate) const fn other_settings(&mut self) -> bool {
        !std::mem::replace(&mut self.has_other_settings, true)
    }

    /// Returns whether this is the first time that a body moves as none does.
    pub(crate) fn implausible_body(&mut self, node: NodeId) -> bool {
        self.implausible_bodies.insert(node)
    }

    /// Returns whether this is the first time that this player is denied the node.
    pub(crate) fn denied_request(&mut self, node: NodeId) -> bool {
        self.denied_requests.insert(node)
    }

    /// Returns whether this is the first time that this player may not despawn the node.
    pub(crate) fn refused_despawn(&mut self, node: NodeId) -> bool {
        self.refused_despawns.insert(node)
    }

    /// Returns whether this is the first time that this player may not teleport the node.
    pub(crate) fn refused_teleport(&mut self, node: NodeId) -> bool {
        self.refused_teleports.insert(node)
    }

    /// Returns whether this is the first time that this player may not spawn with it.
    pub(crate) fn forbidden_spawner(&mut self, spawner: Option<SpawnerId>) -> bool {
        self.forbidden_spawners.insert(spawner)
    }

    /// Returns whether this is the first time that a property, or a local write to it, is not sent.
    pub(crate) fn refused_property(&mut self, at: PropertyKey) -> bool {
        self.refused_properties.insert(at)
    }
}
