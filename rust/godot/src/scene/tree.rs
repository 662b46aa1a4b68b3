//! Where nodes are in the tree: in the session's terms, which every machine can resolve, and in the scene's.

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::ParentRef,
};

use crate::state::SessionState;

/// A node's path below the tree's root: the same on every machine that has opened the same scene.
pub(crate) fn path_from_root(node: &Node) -> String {
    let path = node.get_path().to_string();
    path.strip_prefix("/root/").unwrap_or(&path).to_owned()
}

/// A node and all above it, from the bottom.
pub(crate) fn self_and_ancestors(node: &Gd<Node>) -> impl Iterator<Item = Gd<Node>> + use<> {
    std::iter::successors(Some(node.clone()), |node| node.get_parent())
}

/// Whether the engine takes a text as the name of a child, and not as a path with another meaning.
fn is_node_name(name: &str) -> bool {
    let is_special = |c: char| c.is_control() || ['.', ':', '%', '"', '\u{feff}'].contains(&c);
    !name.is_empty() && !name.contains(is_special)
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
            return Some(anchor);
        }
        // The path comes from the network, so it is followed one child at a time. It must not enter
        // a spawned scene, which would have been the anchor: the session's limit on depth and its
        // rules for despawning count only anchors.
        parent.path.split('/').try_fold(anchor, |node, name| {
            let child = is_node_name(name).then(|| node.get_node_or_null(name))??;
            let id = self.directory.id_of(child.instance_id());
            id.is_none_or(NodeId::is_derived).then_some(child)
        })
    }

    /// Whether this player acts for a node first: as its owner, or else as the host or the player
    /// who joined first.
    pub(crate) fn is_first_choice(&self, node: NodeId) -> bool {
        let owner = self.replicated.get(node).map(|node| node.owner());
        let owner = owner.filter(|owner| *owner != PlayerId::SERVER);
        owner.or_else(|| self.roster.simulators().next()) == Some(self.connection.me())
    }

    /// Whether this player proposes the new parent of a bound node whose carrier the game has
    /// freed.
    pub(crate) fn rehomes(&self, id: NodeId) -> bool {
        let me = self.connection.me();
        let myself = self.connection.myself(self.roster.roles(me));
        let may_write = self.scene.get(id).is_some_and(|node| {
            let ownership = node.ownership();
            ownership.is_some_and(|it| it.may_write(node.config.policy.write, myself))
        });
        self.waiting.unloaded.contains(&id) && self.is_first_choice(id) && may_write
    }

    /// The nodes of a spawner that are not in the scene here.
    pub(crate) fn missing_of(&self, spawner: SpawnerId) -> Vec<NodeId> {
        let spawned = self.replicated.spawned_by(spawner);
        spawned.filter(|id| !self.scene.contains(*id)).collect()
    }

    /// The path of a synced node for messages: where it is in the scene, else where it was last,
    /// else where the session has it.
    pub(crate) fn path_of(&self, id: NodeId) -> String {
        let node = self.synced_node(id).filter(|node| node.is_inside_tree());
        node.map(|node| node.get_path().to_string())
            .or_else(|| self.reported.former_path(id).map(str::to_owned))
            .or_else(|| self.replicated.path(id))
            .unwrap_or_else(|| "a node that is no longer in the session".to_owned())
    }

    /// A despawned node counts until it is freed, so that the session rejects what is put below it.
    /// A node of a reloaded scene does not count while the session still has its predecessor.
    fn anchor_at(&self, node: &Gd<Node>) -> Option<NodeId> {
        let id = self.directory.id_of(node.instance_id())?;
        let is_current = self.replicated.contains(id) && !self.waiting.ending.contains(&id);
        let is_known = !id.is_derived() || is_current;
        (is_known || node.is_queued_for_deletion()).then_some(id)
    }
}

#[cfg(test)]
mod tests {
    use super::is_node_name;

    #[test]
    fn only_plain_names_are_followed_in_a_parent_path() {
        for name in ["Door", "Tür 2", "@Node3D@4"] {
            assert!(is_node_name(name), "{name}");
        }
        for name in ["", ".", "..", "%Door", "Door:name", "\u{feff}..", "Door\0"] {
            assert!(!is_node_name(name), "{name:?}");
        }
    }
}
