//! Converts between local tree positions and parent references that every machine can resolve.

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::ParentRef,
};

use crate::{
    engine::hierarchy::{self, self_and_ancestors},
    state::{OptimisticChange, SessionState},
};

/// Whether the engine treats a string as a plain child name, rather than as a special path.
fn is_node_name(name: &str) -> bool {
    let is_special = |c: char| c.is_control() || ['.', ':', '%', '"', '\u{feff}'].contains(&c);
    !name.is_empty() && !name.contains(is_special)
}

/// A node's parent as the session sees it: the tree's root for a level, unless that was spawned.
pub(crate) fn parent_of(state: &SessionState, node: &Gd<Node>) -> Option<Gd<Node>> {
    let is_spawned = |ancestor: Gd<Node>| {
        let id = state.directory.id_of(ancestor.instance_id());
        id.is_some_and(|id| !id.is_derived())
    };
    if state.roots.is_root(node) && !self_and_ancestors(node).any(is_spawned) {
        hierarchy::tree_root()
    } else {
        node.get_parent()
    }
}

/// A reference to `parent` that every machine can resolve: a path from the nearest synced ancestor,
/// or else from the session's root.
pub(crate) fn parent_ref(state: &SessionState, parent: &Gd<Node>) -> ParentRef {
    path_from(state, parent, |node| anchor_at(state, node))
}

/// Like [`parent_ref`], from the nearest node for which `anchor_at` returns an id.
pub(super) fn path_from(
    state: &SessionState,
    parent: &Gd<Node>,
    anchor_at: impl Fn(&Gd<Node>) -> Option<NodeId>,
) -> ParentRef {
    let mut names = Vec::new();
    let mut anchor = NodeId::ROOT;
    let mut current = Some(parent.clone());
    while let Some(node) = current {
        if let Some(id) = anchor_at(&node) {
            anchor = id;
            break;
        }
        current = parent_of(state, &node);
        if current.is_some() {
            let is_first = current
                .as_ref()
                .is_some_and(|current| current.get_parent().is_none());
            names.push(if is_first {
                state.roots.name_of(&node)
            } else {
                node.get_name().to_string()
            });
        }
    }
    names.reverse();
    ParentRef {
        anchor,
        path: names.join("/"),
    }
}

/// Tells a pass when a node without an instance may have got its parent or its spawner.
#[derive(Debug, Default)]
pub(crate) struct TreeChanges(Option<[u64; 2]>);

impl TreeChanges {
    /// Returns whether the local tree or the session's has a new path since the last call.
    pub(crate) fn take(&mut self, state: &SessionState) -> bool {
        let revisions = [hierarchy::revision(), state.replicated.revision()];
        self.0.replace(revisions) != Some(revisions)
    }
}

/// Returns the parent that a node has in the session, if it is in the scene.
pub(crate) fn replicated_parent(state: &SessionState, id: NodeId) -> Option<Gd<Node>> {
    resolve_parent(
        state,
        &state.replicated.get(id)?.spawn().parent,
        &hierarchy::tree_root()?,
    )
}

/// Resolves a parent reference to a local node, if it is in the scene.
pub(crate) fn resolve_parent(
    state: &SessionState,
    parent: &ParentRef,
    tree_root: &Gd<Node>,
) -> Option<Gd<Node>> {
    let anchor = if parent.anchor == NodeId::ROOT {
        tree_root.clone()
    } else {
        state.directory.root(parent.anchor)?
    };
    if parent.path.is_empty() {
        return Some(anchor);
    }
    // The path comes from the network, so it is followed one child at a time. It must not lead into
    // a spawned scene: a valid reference would use that scene as its anchor, and the session's
    // depth limit and despawn rules consider only anchors.
    parent.path.split('/').try_fold(anchor, |node, name| {
        let child = is_node_name(name).then(|| node.get_node_or_null(name))?;
        let child = if node == *tree_root {
            let child = child.filter(|child| state.roots.name_of(child) == name);
            let root = state.roots.named(name);
            root.filter(|root| parent_of(state, root).as_ref() == Some(tree_root))
                .or(child)?
        } else {
            child?
        };
        let id = state.directory.id_of(child.instance_id());
        id.is_none_or(NodeId::is_derived).then_some(child)
    })
}

/// Whether this player is responsible for proposing automatic changes to a node. That is the node's
/// owner, or else the host, or else the first player in this level.
pub(crate) fn is_first_choice(state: &SessionState, node: NodeId) -> bool {
    let owner = state.replicated.get(node).map(|node| node.owner());
    let owner = owner.filter(|owner| *owner != PlayerId::SERVER);
    owner.or_else(|| state.roster.first_near(state.connection.me())) == Some(state.connection.me())
}

/// Whether this player must propose a new parent for a bound node, because the game has freed its
/// carrier.
pub(crate) fn rehomes(state: &SessionState, id: NodeId) -> bool {
    state.waiting.is_unloaded(id) && is_first_choice(state, id) && state.may_write(id)
}

/// The spawner's nodes that are not in the local scene.
pub(crate) fn missing_of(state: &SessionState, spawner: SpawnerId) -> Vec<NodeId> {
    let spawned = state.replicated.spawned_by(spawner);
    spawned.filter(|id| !state.scene.contains(*id)).collect()
}

/// A synced node's path for messages: its current path, or else its last known path, or else its
/// path in the session.
pub(crate) fn path_of(state: &SessionState, id: NodeId) -> String {
    let node = state.synced_node(id).filter(|node| node.is_inside_tree());
    node.map(|node| node.get_path().to_string())
        .or_else(|| state.former_paths.get(id).map(str::to_owned))
        .or_else(|| state.replicated.path(id))
        .unwrap_or_else(|| "an unknown node".to_owned())
}

/// The synced ancestors of a node in the local scene, the nearest first.
pub(super) fn synced_ancestors(state: &SessionState, id: NodeId) -> Vec<NodeId> {
    let Some(root) = state.directory.root(id) else {
        return Vec::new();
    };
    let ancestors = std::iter::successors(Some(root), |node| parent_of(state, node)).skip(1);
    ancestors
        .filter_map(|node| state.directory.id_of(node.instance_id()))
        .collect()
}

/// Whether this game has yet to declare or replace an ancestor, which is no anchor until then.
pub(super) fn awaits_anchor(state: &SessionState, id: NodeId) -> bool {
    let is_pending = |id: NodeId| {
        let is_new = state.connection.is_hosting()
            && id.is_derived()
            && !id.is_part()
            && state.waiting.is_binding_queued(id)
            && !state.replicated.contains(id);
        (is_new || state.waiting.is_ending(id))
            && !state.proposals.has(&OptimisticChange::Declare(id))
    };
    (state.connection.is_hosting() || state.waiting.has_ending())
        && synced_ancestors(state, id).into_iter().any(is_pending)
}

/// Returns the node's id if the node can be the anchor of a parent reference. A despawned node
/// qualifies until it is freed, so that the session rejects nodes added below it. A node of a
/// reloaded scene does not qualify until it is declared again.
fn anchor_at(state: &SessionState, node: &Gd<Node>) -> Option<NodeId> {
    let id = state.directory.id_of(node.instance_id())?;
    let is_current = state.replicated.contains(id) && !state.waiting.is_ending(id)
        || state.proposals.has(&OptimisticChange::Declare(id));
    let is_known = !id.is_derived() || is_current || state.view.is_outside(id);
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
