//! Maps engine objects to node ids and back.

use std::collections::HashMap;

use godot::{classes::Node, obj::InstanceId, prelude::*};
use synced_protocol::{id::NodeId, limits::MAX_NODES};

/// The synced nodes in the scene. A `SyncedNode` and its root map to the same id.
#[derive(Debug, Default)]
pub(crate) struct NodeDirectory {
    ids: HashMap<InstanceId, NodeId>,
    nodes: HashMap<NodeId, (InstanceId, Gd<Node>)>,
    /// The roots that were freed when they left the view. A script's containers still hold them.
    departed: HashMap<InstanceId, NodeId>,
}

impl NodeDirectory {
    pub(crate) fn insert(&mut self, id: NodeId, synced_node: InstanceId, root: &Gd<Node>) {
        self.ids.insert(synced_node, id);
        // A root with several `SyncedNode`s maps to the first one.
        self.ids.entry(root.instance_id_unchecked()).or_insert(id);
        self.nodes.insert(id, (synced_node, root.clone()));
    }

    pub(crate) fn remove(&mut self, id: NodeId) {
        let Some((synced_node, root)) = self.nodes.remove(&id) else {
            return;
        };
        for object in [synced_node, root.instance_id_unchecked()] {
            if self.ids.get(&object) == Some(&id) {
                self.ids.remove(&object);
            }
        }
    }

    /// Keeps the id of a node's root beyond its lifetime, for [`Self::departed_id`].
    pub(crate) fn remember_departed(&mut self, id: NodeId) {
        if self.departed.len() >= MAX_NODES {
            self.forget_departed();
        }
        let root = self.root(id);
        self.departed
            .extend(root.map(|root| (root.instance_id(), id)));
    }

    pub(crate) fn forget_departed(&mut self) {
        self.departed.clear();
    }

    pub(crate) fn departed_id(&self, object: InstanceId) -> Option<NodeId> {
        self.departed.get(&object).copied()
    }

    pub(crate) fn contains(&self, id: NodeId) -> bool {
        self.nodes
            .get(&id)
            .is_some_and(|(_, root)| root.is_instance_valid())
    }

    pub(crate) fn id_of(&self, object: InstanceId) -> Option<NodeId> {
        self.ids.get(&object).copied()
    }

    pub(crate) fn root(&self, id: NodeId) -> Option<Gd<Node>> {
        self.nodes
            .get(&id)
            .map(|(_, root)| root)
            .filter(|root| root.is_instance_valid())
            .cloned()
    }
}
