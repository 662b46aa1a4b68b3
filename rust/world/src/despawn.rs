//! Despawns nodes, and detaches the nodes that they carry.
//!
//! A descendant *belongs* to a despawned node if it was spawned below that node or by one of that
//! node's spawners. Any other descendant was reparented there, and is said to be *carried*.

use std::collections::BTreeSet;

use synced_protocol::{
    id::NodeId,
    mutation::{Origin, Rejection},
};

use crate::{attachments, effect::Effect, node::Node, secrets, shares::Amount, tree::Tree};

/// Whether despawned authored nodes can be spawned again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tombstones {
    /// Each node leaves a tombstone and cannot be spawned again.
    Add,
    /// The nodes leave no tombstones and can be spawned again.
    Omit,
}

/// What becomes of a descendant of a despawned node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    /// It is despawned too.
    Goes,
    /// It is despawned if it belongs to a despawned node.
    GoesUnlessCarried,
    /// It is despawned only if it loses its spawner.
    Stays,
}

/// Despawns `top` and the descendants that go with it, children before parents. The others first
/// move to the parent of `top` with their descendants, and take none of the `reserved` space.
///
/// Visits each despawned or detached node once.
pub(crate) fn despawn(
    tree: &mut Tree,
    top: NodeId,
    tombstones: Tombstones,
    reserved: Amount,
    fate: impl Fn(&Node) -> Fate,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    // The nodes that stay take the parent of `top`, and nobody would hold them in transit.
    if tree.get(top)?.parent().left_level().is_some() {
        attachments::land(tree, top, effects)?;
    }
    let mut below = BTreeSet::new();
    let mut carried = Vec::new();
    let visited = tree.subtree_where(top, |tree, id| {
        let is_despawned = |other: NodeId| other == top || below.contains(&other);
        let goes = |node: &Node| is_despawned_too(node, fate(node), is_despawned);
        if id == top {
            true
        } else if tree.node(id).is_some_and(goes) {
            below.insert(id)
        } else {
            carried.push(id);
            false
        }
    })?;
    for node in carried {
        let savepoint = tree.savepoint();
        if secrets::keep_hidden(tree, node, top, effects).is_err() {
            // A node at its size limit has no space for an audience.
            tree.roll_back(savepoint);
            despawn(tree, node, tombstones, reserved, goes, effects)?;
            continue;
        }
        let parent = tree.get(top)?.parent().clone();
        let parent = Box::new(tree.detach(node, parent, reserved)?);
        if tree.get(top)?.is_uninvited() {
            tree.set_uninvited(node, true)?;
        }
        effects.push(Effect::Detached {
            node,
            ancestor: top,
            parent,
        });
    }
    let despawned = visited.nodes.into_iter().rev();
    for node in despawned.filter(|node| *node == top || below.contains(node)) {
        attachments::drop_from(tree, node, effects)?;
        let authored = tree
            .node(node)
            .filter(|node| node.origin() == Origin::Authored);
        let remains = authored.map(|node| (node.tombstone(), node.creator()));
        tree.remove(node);
        if let Some((tombstone, creator)) = remains.filter(|_| tombstones == Tombstones::Add) {
            tree.add_tombstone(tombstone, creator);
        }
        effects.push(Effect::Despawned { node });
    }
    Ok(())
}

const fn goes(_: &Node) -> Fate {
    Fate::Goes
}

fn is_despawned_too(node: &Node, fate: Fate, is_despawned: impl Fn(NodeId) -> bool) -> bool {
    // A late joiner cannot instantiate a scene whose spawner no longer exists.
    let loses_spawner = match node.origin() {
        Origin::Scene { spawner, .. } => is_despawned(spawner.within),
        Origin::Authored | Origin::Part | Origin::PlayerData => false,
    };
    match fate {
        Fate::Goes => true,
        Fate::GoesUnlessCarried => loses_spawner || is_despawned(node.home()),
        Fate::Stays => loses_spawner,
    }
}
