//! Where nodes are in the tree: in the session's terms, which every machine can resolve, and in the scene's.

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::ParentRef,
};

use crate::state::SessionState;

/// Whether the engine takes a text as the name of a child, and not as a path with another meaning.
fn is_node_name(name: &str) -> bool {
    let is_special = |c: char| c.is_control() || ['.', ':', '%', '"', '\u{feff}'].contains(&c);
    !name.is_empty() && !name.contains(is_special)
}

/// A place in the tree as every machine can find it: a path below the nearest synced node, else below the tree's root.
pub(crate) fn parent_ref(state: &SessionState, parent: &Gd<Node>) -> ParentRef {
    let mut names = Vec::new();
    let mut anchor = NodeId::ROOT;
    let mut current = Some(parent.clone());
    while let Some(node) = current {
        if let Some(id) = anchor_at(state, &node) {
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
    state: &SessionState,
    parent: &ParentRef,
    tree_root: &Gd<Node>,
) -> Option<Gd<Node>> {
    let anchor = if parent.anchor == NodeId::ROOT {
        tree_root.clone()
    } else {
        state.directory().root(parent.anchor)?
    };
    if parent.path.is_empty() {
        return Some(anchor);
    }
    // The path comes from the network, so it is followed one child at a time. It must not enter
    // a spawned scene, which would have been the anchor: the session's limit on depth and its
    // rules for despawning count only anchors.
    parent.path.split('/').try_fold(anchor, |node, name| {
        let child = is_node_name(name).then(|| node.get_node_or_null(name))??;
        let id = state.directory().id_of(child.instance_id());
        id.is_none_or(NodeId::is_derived).then_some(child)
    })
}

/// Whether this player acts for a node first: as its owner, or else as the host or the player
/// who joined first.
pub(crate) fn is_first_choice(state: &SessionState, node: NodeId) -> bool {
    let owner = state.replicated().get(node).map(|node| node.owner());
    let owner = owner.filter(|owner| *owner != PlayerId::SERVER);
    owner.or_else(|| state.roster().simulators().next()) == Some(state.connection().me())
}

/// Whether this player proposes the new parent of a bound node whose carrier the game has
/// freed.
pub(crate) fn rehomes(state: &SessionState, id: NodeId) -> bool {
    state.waiting().is_unloaded(id) && is_first_choice(state, id) && state.may_write(id)
}

/// The nodes of a spawner that are not in the scene here.
pub(crate) fn missing_of(state: &SessionState, spawner: SpawnerId) -> Vec<NodeId> {
    let spawned = state.replicated().spawned_by(spawner);
    spawned.filter(|id| !state.scene().contains(*id)).collect()
}

/// The path of a synced node for messages: where it is in the scene, else where it was last,
/// else where the session has it.
pub(crate) fn path_of(state: &SessionState, id: NodeId) -> String {
    let node = state.synced_node(id).filter(|node| node.is_inside_tree());
    node.map(|node| node.get_path().to_string())
        .or_else(|| state.reported().former_path(id).map(str::to_owned))
        .or_else(|| state.replicated().path(id))
        .unwrap_or_else(|| "a node that is no longer in the session".to_owned())
}

/// A despawned node counts until it is freed, so that the session rejects what is put below it.
/// A node of a reloaded scene does not count while the session still has its predecessor.
fn anchor_at(state: &SessionState, node: &Gd<Node>) -> Option<NodeId> {
    let id = state.directory().id_of(node.instance_id())?;
    let is_current = state.replicated().contains(id) && !state.waiting().is_ending(id);
    let is_known = !id.is_derived() || is_current;
    (is_known || node.is_queued_for_deletion()).then_some(id)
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
