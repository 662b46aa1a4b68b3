//! Deletes the state that the running game does not know. Errors are messages for the operator.

use std::num::NonZeroU64;

use synced_events::json;
use synced_protocol::{
    id::{ClientSeq, NodeId, SpawnerId},
    mutation::Origin,
};
use synced_world::{Node, World};

use super::stored_data::{NOT_COMMITTED, rejected};
use crate::{
    requests::{DeleteDormant, NodeCount, RequestError},
    room::{Room, io::RoomIo, log::receipts::EditReceipt},
    scene_rules::SceneRules,
    stored_data::{NODES_PER_ENTRY, OperatorEdit},
};

/// Deletes all dormant values, and the nodes that the scene rules show to be dormant. With a path,
/// deletes only the nodes there. Returns a temporary error until all entries are committed.
pub(super) fn delete(
    key: NonZeroU64,
    request: &DeleteDormant,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<NodeCount, RequestError> {
    let (key, path) = (ClientSeq(key.get()), request.path.as_deref());
    let receipt = room.edit_receipt(key);
    match receipt {
        Some(EditReceipt::Rejected(reason)) => return Err(rejected(reason)),
        Some(EditReceipt::Pending) => return Err(RequestError::temporary(NOT_COMMITTED)),
        _ => {}
    }
    let ended = room.count_ended_by(key);
    let (world, rules) = (room.world(), room.scene_rules());
    let (nodes, holders) = match path {
        // Only the last entry is not full. A node that a game has declared again must stay.
        Some(_) if !ended.is_multiple_of(NODES_PER_ENTRY) => Default::default(),
        Some(path) => (removed_at(path, world, rules)?, Vec::new()),
        None => all_dormant(world, rules),
    };
    if path.is_some() && rules.is_none() && !request.force && !nodes.is_empty() {
        let error = format!(
            "without scene rules, the server cannot tell whether the game still has the {} nodes \
             there: look at them with `synced rooms state`, and pass --force to delete them",
            nodes.len()
        );
        return Err(error.into());
    }
    if !nodes.is_empty() || !holders.is_empty() {
        room.submit_edit(key, OperatorEdit::DeleteDormant(nodes, holders), io);
        return Err(RequestError::temporary(NOT_COMMITTED));
    }
    if let (None, Some(path)) = (receipt, path) {
        let error = format!("the world has no node and no spawner's scene at {path:?}");
        return Err(error.into());
    }
    let nodes = ended as u64;
    tracing::info!(nodes, "the operator has deleted dormant state");
    Ok(NodeCount { nodes })
}

/// Returns the dormant nodes, and the other nodes that have dormant values.
fn all_dormant(world: &World, rules: Option<&SceneRules>) -> (Vec<NodeId>, Vec<NodeId>) {
    let is_dormant = |node: &&Node| rules.is_some_and(|rules| rules.is_dormant(world, node));
    let holders = world
        .dormant_nodes()
        .filter(|node| !is_dormant(node) && crate::stored_data::has_deletable(node));
    (
        world.nodes().filter(is_dormant).map(Node::id).collect(),
        holders.map(Node::id).collect(),
    )
}

/// Returns the nodes at and below a path, and the scenes of the spawner there.
fn removed_at(
    path: &str,
    world: &World,
    rules: Option<&SceneRules>,
) -> Result<Vec<NodeId>, String> {
    let relative = |path: &str| {
        let path = path.strip_prefix("/root/").unwrap_or(path);
        path.trim_matches('/').to_owned()
    };
    let path = relative(path);
    let own = SpawnerId::opened(&path);
    let is_there = |node: &&Node| {
        let place = relative(&json::path(world, node.id()));
        let rest = place.strip_prefix(&path).filter(|_| !path.is_empty());
        let is_below = rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        match node.origin() {
            Origin::PlayerData => false,
            Origin::Scene { spawner, .. } => is_below || spawner == own,
            Origin::Authored | Origin::Part => is_below,
        }
    };
    let nodes = Vec::from_iter(world.nodes().filter(is_there));
    if let Some(used) = rules.and_then(|rules| nodes.iter().find(|node| rules.describes(node))) {
        let place = json::path(world, used.id());
        return Err(format!(
            "{place:?} is in the game's scenes, so it is not dormant: name a path that the game \
             no longer has"
        ));
    }
    Ok(nodes.into_iter().map(Node::id).collect())
}
