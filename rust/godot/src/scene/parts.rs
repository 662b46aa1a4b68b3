//! Finds the synced nodes of a scene.

use godot::prelude::*;

use crate::state::{NodeHandle, SessionHandle, SpawnerHandle};

/// The `SyncedNode`s and spawners of a scene.
#[derive(Debug, Default)]
pub(crate) struct SyncedParts {
    /// In spawn order.
    pub nodes: Vec<NodeHandle>,
    /// Whether the first node belongs to the scene's root.
    pub has_own: bool,
    pub spawners: Vec<SpawnerHandle>,
}

impl SyncedParts {
    pub(crate) fn of(session: &SessionHandle, root: &Gd<Node>) -> Self {
        let mut parts = Self::default();
        collect(session, root, &mut parts);
        let is_own = |node: &NodeHandle| node.class().get_root().as_ref() == Some(root);
        if let Some(own) = parts.nodes.iter().position(is_own) {
            parts.nodes.swap(0, own);
            parts.has_own = true;
        }
        parts
    }
}

/// Appends the synced nodes and spawners below `node`, depth first.
fn collect(session: &SessionHandle, node: &Gd<Node>, parts: &mut SyncedParts) {
    for child in node.get_children().iter_shared() {
        match session.as_node(&child) {
            Some(synced) => parts.nodes.push(synced),
            None => parts.spawners.extend(session.as_spawner(&child)),
        }
        collect(session, &child, parts);
    }
}
