//! Where nodes are in the tree: in the session's terms, which every machine can resolve, and in the scene's.

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{NodeId, SpawnerId},
    mutation::ParentRef,
};

use super::SessionState;

/// A node's path below the tree's root: the same on every machine that has opened the same scene.
pub(crate) fn path_from_root(node: &Node) -> String {
    let path = node.get_path().to_string();
    path.strip_prefix("/root/").unwrap_or(&path).to_owned()
}

/// A node and all above it, from the bottom.
pub(crate) fn self_and_ancestors(node: &Gd<Node>) -> impl Iterator<Item = Gd<Node>> + use<> {
    std::iter::successors(Some(node.clone()), |node| node.get_parent())
}

impl SessionState {
    /// A place in the tree as every machine can find it: a path below the nearest synced node, else below the tree's root.
    pub(crate) fn parent_ref(&self, parent: &Gd<Node>) -> ParentRef {
        let mut names = Vec::new();
        let mut anchor = NodeId::ROOT;
        let mut current = Some(parent.clone());
        while let Some(node) = current {
            if let Some(id) = self.anchor_at(&node) {
                anchor = id;
                break;
            }
            current = node.get_parent();
            if current.is_some() {
                names.push(node.get_name().to_string());
            }
        }
        names.reverse();
        ParentRef {
            anchor,
            path: names.join("/"),
        }
    }

    /// The node that a place in the tree stands for here, if it is in the scene.
    pub(crate) fn resolve_parent(
        &self,
        parent: &ParentRef,
        tree_root: &Gd<Node>,
    ) -> Option<Gd<Node>> {
        let anchor = if parent.anchor == NodeId::ROOT {
            tree_root.clone()
        } else {
            self.directory.root(parent.anchor)?
        };
        if parent.path.is_empty() {
            Some(anchor)
        } else {
            anchor.get_node_or_null(&parent.path)
        }
    }

    /// The nodes of a spawner that are not in the scene here.
    pub(crate) fn missing_of(&self, spawner: SpawnerId) -> Vec<NodeId> {
        let mut spawned = self.spawned_by(spawner);
        spawned.retain(|id| !self.scene.contains(*id));
        spawned
    }

    /// The nodes of a spawner.
    pub(crate) fn spawned_by(&self, spawner: SpawnerId) -> Vec<NodeId> {
        let nodes = self.replicated.iter();
        nodes
            .filter(|(_, node)| node.scene().is_some_and(|(by, _)| by == spawner))
            .map(|(id, _)| id)
            .collect()
    }

    /// A despawned node counts until it is freed, so that the session rejects what is put below it.
    fn anchor_at(&self, node: &Gd<Node>) -> Option<NodeId> {
        let id = self.directory.id_of(node.instance_id())?;
        (self.replicated.contains(id) || node.is_queued_for_deletion()).then_some(id)
    }
}
