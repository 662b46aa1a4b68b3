//! Validates the ids of spawned nodes.

use synced_protocol::mutation::{Origin, Rejection, Spawn};

/// Advances a player's spawn counter to that of a new scene, so that no id is used twice.
pub(crate) fn use_counter(last_counter: &mut u32, spawn: &Spawn) -> Result<(), Rejection> {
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
        Origin::Scene { .. } => spawn.node.spawner().is_some() && !spawn.node.is_mirror(),
        Origin::PlayerData => spawn.node.is_mirror(),
    };
    if fits {
        Ok(())
    } else {
        Err(Rejection::ForeignId(spawn.node))
    }
}
