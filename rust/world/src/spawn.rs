//! Validates spawns.

use synced_protocol::{
    id::PlayerId,
    mutation::{Origin, Rejection, Spawn},
};

use crate::{permissions::Proposer, tree::Tree};

/// Checks that the proposer may spawn the node. Advances `last_counter` if the node is the root of
/// a spawned scene.
pub(crate) fn check_spawn(
    tree: &mut Tree,
    proposer: &Proposer<'_>,
    last_counter: &mut u32,
    spawn: &Spawn,
) -> Result<(), Rejection> {
    check_id(spawn)?;
    // This comes first, because the other checks would reveal whether a hidden node exists.
    let (node, player) = (spawn.node, proposer.player);
    if spawn.origin != Origin::Authored
        && node.spawner() != Some(player)
        && !node.is_part_spawned_by(player)
    {
        return Err(Rejection::ForeignId(node));
    }
    tree.check_unused(spawn.node)?;
    check_owner(proposer, spawn)?;
    tree.check_parent(spawn.node, spawn.parent.anchor)?;
    match spawn.origin {
        Origin::Authored => Ok(()),
        Origin::Part => check_part(tree, proposer, spawn),
        Origin::Scene { .. } => use_counter(last_counter, spawn),
    }
}

/// Checks the initial owner. Only the host may own an authored node when it is spawned. For other
/// players the owner must be the server, because the first player to load a scene spawns its nodes
/// for everyone. The server may name any owner.
fn check_owner(proposer: &Proposer<'_>, spawn: &Spawn) -> Result<(), Rejection> {
    let (node, owner) = (spawn.node, spawn.owner);
    if owner == PlayerId::SERVER || proposer.player == PlayerId::SERVER {
        return Ok(());
    }
    if owner != proposer.player {
        return Err(Rejection::NotOwner { node, owner });
    }
    if spawn.origin == Origin::Authored && !proposer.governs(spawn.policy) {
        return Err(Rejection::ServerOnly(node));
    }
    Ok(())
}

/// Players may add parts only to their own scenes and with their own ids, because the ids of
/// another player's future parts are predictable.
fn check_part(tree: &Tree, proposer: &Proposer<'_>, spawn: &Spawn) -> Result<(), Rejection> {
    let player = proposer.player;
    let parent = tree.get(spawn.parent.anchor)?.id();
    let is_in_own_scene = parent.spawner() == Some(player) || parent.is_part_spawned_by(player);
    if is_in_own_scene {
        Ok(())
    } else {
        Err(Rejection::ForeignId(spawn.node))
    }
}

fn use_counter(last_counter: &mut u32, spawn: &Spawn) -> Result<(), Rejection> {
    let counter = spawn.node.counter();
    if counter <= *last_counter {
        return Err(Rejection::ForeignId(spawn.node));
    }
    *last_counter = counter;
    Ok(())
}

/// Checks that the id has the kind that the origin requires.
pub(crate) fn check_id(spawn: &Spawn) -> Result<(), Rejection> {
    let fits = match spawn.origin {
        Origin::Authored => spawn.node.is_derived() && !spawn.node.is_part(),
        Origin::Part => spawn.node.is_part(),
        Origin::Scene { .. } => spawn.node.spawner().is_some(),
    };
    if fits {
        Ok(())
    } else {
        Err(Rejection::ForeignId(spawn.node))
    }
}
