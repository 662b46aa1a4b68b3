//! Finds the locks that a transaction needs, and compares them.
//!
//! A node has two locks, each shared or exclusive: one for its properties and owner, and one for
//! its place in the tree. A new child therefore does not delay writes to its parent.

use synced_protocol::{
    id::NodeId,
    intent::Locks,
    mutation::{Guard, Mutation, Reshape, Spawn, Transaction},
};

use crate::{effect::Effect, tree::Tree};

/// Returns the locks for the nodes that a transaction names, and for those in its `effects`.
pub(crate) fn needed(tree: &Tree, transaction: &Transaction, effects: &[Effect]) -> Locks {
    let mut locks = Locks::default();
    for guard in &transaction.guards {
        match guard {
            Guard::Exists { node }
            | Guard::OwnerIs { node, .. }
            | Guard::ValueIs { node, .. }
            | Guard::VersionIs { node, .. } => locks.read.push(*node),
            // The limit counts the spawns of open intents instead.
            Guard::SpawnLimit { .. } => {}
            Guard::Seen(_) | Guard::Covers(_) | Guard::WasAuthority(_) => {}
        }
    }
    for step in &transaction.steps {
        match step {
            Mutation::SetProperties { node, .. }
            | Mutation::TransferOwnership { node, .. }
            | Mutation::Reshape(Reshape { node, .. })
            | Mutation::SetDormant { node, .. }
            | Mutation::Attach { node, .. }
            | Mutation::Detach { node, .. }
            | Mutation::SetVisibility { node, .. }
            | Mutation::Despawn { node } => locks.written.push(*node),
            Mutation::Add(addition) => locks.written.push(addition.node),
            Mutation::Call { node, .. } => locks.read.push(*node),
            Mutation::Spawn(Spawn { node, parent, .. }) | Mutation::Reparent { node, parent } => {
                locks.read.push(*node);
                locks.moved.push(*node);
                locks.anchors.push(parent.anchor);
            }
            // No intent depends on who simulates or touches a body, on locations or on teams.
            Mutation::Simulate { .. }
            | Mutation::Contact(_)
            | Mutation::Locate { .. }
            | Mutation::SetTeam { .. }
            | Mutation::SetWhereabouts(_)
            | Mutation::SetMuted { .. }
            | Mutation::Kick { .. }
            | Mutation::Unban { .. }
            | Mutation::Note(_)
            | Mutation::NameLevel(_)
            | Mutation::EndRound(_)
            | Mutation::EndScene { .. }
            | Mutation::InRoom(_) => {}
        }
    }
    add_ancestors(&mut locks, tree);
    // The owner of a new parent decides whether the node is uninvited, and so what a despawn does.
    let is_despawn = |step: &Mutation| matches!(step, Mutation::Despawn { .. });
    if transaction.steps.iter().any(is_despawn) {
        locks.read.extend(&locks.anchors);
        sort(&mut locks);
    }
    with_effects(locks, effects)
}

/// Adds the locks for the nodes in `effects`.
pub(crate) fn with_effects(mut locks: Locks, effects: &[Effect]) -> Locks {
    for effect in effects {
        match *effect {
            Effect::Spawned { node } | Effect::Despawned { node } => {
                locks.written.push(node);
                locks.moved.push(node);
            }
            Effect::Reshaped { node } => locks.written.push(node),
            Effect::Detached { node, .. } => {
                locks.read.push(node);
                locks.moved.push(node);
            }
            _ => {}
        }
    }
    if !effects.is_empty() {
        sort(&mut locks);
    }
    locks
}

/// Locks the ancestors of the anchors, whose depth and lack of cycles a transaction relies on.
pub(crate) fn add_ancestors(locks: &mut Locks, tree: &Tree) {
    for index in 0..locks.anchors.len() {
        locks.anchors.extend(tree.ancestors(locks.anchors[index]));
    }
    locks.anchors.retain(|node| *node != NodeId::ROOT);
    sort(locks);
}

fn sort(locks: &mut Locks) {
    for nodes in [
        &mut locks.read,
        &mut locks.written,
        &mut locks.anchors,
        &mut locks.moved,
    ] {
        nodes.sort_unstable();
        nodes.dedup();
    }
}

/// Returns a node whose lock `wanted` cannot have while `held` exists.
pub(crate) fn conflict(held: &Locks, wanted: &Locks) -> Option<NodeId> {
    let pairs = [
        (&held.written, &wanted.written),
        (&held.written, &wanted.read),
        (&held.read, &wanted.written),
        (&held.moved, &wanted.moved),
        (&held.moved, &wanted.anchors),
        (&held.anchors, &wanted.moved),
    ];
    pairs
        .into_iter()
        .find_map(|(one, other)| common(one, other))
}

/// Returns a node that is in both sorted lists.
pub(crate) fn common(one: &[NodeId], other: &[NodeId]) -> Option<NodeId> {
    let (short, long) = if one.len() < other.len() {
        (one, other)
    } else {
        (other, one)
    };
    short
        .iter()
        .copied()
        .find(|node| long.binary_search(node).is_ok())
}

pub(crate) fn nodes(locks: &Locks) -> impl Iterator<Item = NodeId> {
    [&locks.read, &locks.written, &locks.anchors, &locks.moved]
        .into_iter()
        .flatten()
        .copied()
}
