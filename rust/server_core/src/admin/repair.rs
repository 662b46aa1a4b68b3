//! Repairs a vandalized world: restores despawned scene nodes, and removes a player's spawns.
//! Errors are messages for the operator.

use std::{collections::BTreeSet, num::NonZeroU64};

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    message::NetworkHash,
    mutation::Origin,
};
use synced_world::Node;

use super::{
    players,
    stored_data::{NOT_COMMITTED, rejected},
};
use crate::{
    requests::{NodeCount, RequestError, Who},
    room::{Room, io::RoomIo, log::receipts::EditReceipt},
    stored_data::{NODES_PER_ENTRY, OperatorEdit},
};

/// Removes the tombstones of scene nodes: all, or those at and below a path.
pub(super) fn respawn(
    key: NonZeroU64,
    below: Option<&str>,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<NodeCount, RequestError> {
    end_nodes(key, |room, _| find_despawned(below, room), room, io)
}

/// Despawns the nodes that certain players have spawned. The players may have left.
pub(super) fn despawn(
    key: NonZeroU64,
    target: &Who,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<NodeCount, RequestError> {
    end_nodes(key, |room, io| find_spawned(target, room, io), room, io)
}

fn find_despawned(below: Option<&str>, room: &Room) -> Result<Vec<NodeId>, String> {
    let despawned = match below {
        None => room.world().despawned().collect(),
        Some(path) => despawned_below(path, room),
    };
    if !despawned.is_empty() {
        return Ok(despawned);
    }
    let Some(path) = below else {
        return Err("no scene node is despawned".to_owned());
    };
    let total = format!(
        "{} scene nodes are despawned in total",
        room.world().count_despawned()
    );
    Err(if room.scene_rules().is_some() {
        format!("no despawned node is at or below {path:?}; {total}")
    } else {
        format!(
            "no despawned node is at {path:?}; {total}. The server needs --scene-rules to find \
             the nodes below a path"
        )
    })
}

fn find_spawned(target: &Who, room: &Room, io: &RoomIo<'_>) -> Result<Vec<NodeId>, String> {
    let players: BTreeSet<_> = match target {
        Who::Player(number) => [PlayerId(*number)].into(),
        _ => players::find(target, room.recent_players(), io.gateway.port())?
            .into_iter()
            .map(|(id, _)| id)
            .collect(),
    };
    let mut by_network = BTreeSet::new();
    if let Who::Address(address) = target
        && let network = io.gateway.port().network_hash(*address)
        && network != NetworkHash::UNKNOWN
    {
        let creators = room.world().creators(NodeId::ROOT, usize::MAX).into_iter();
        by_network.extend(
            creators
                .filter(|(_, creator)| *creator == network)
                .map(|(node, _)| node),
        );
    }
    let spawned = room.world().nodes().filter(|node| {
        let by_player = node
            .id()
            .spawner()
            .is_some_and(|player| players.contains(&player));
        matches!(node.origin(), Origin::Scene { .. })
            && (by_player || by_network.contains(&node.id()))
    });
    let spawned: Vec<_> = spawned.map(Node::id).collect();
    if spawned.is_empty() {
        return Err(format!("the world has no node that {target} has spawned"));
    }
    Ok(spawned)
}

fn despawned_below(path: &str, room: &Room) -> Vec<NodeId> {
    let path = path
        .strip_prefix("/root/")
        .unwrap_or(path)
        .trim_matches('/');
    // Without scene rules, the server knows only node ids, so it can find a node only by its exact
    // path.
    let exact = [path.to_owned(), format!("{path}/SyncedNode")];
    let exact = exact.map(|path| NodeId::derived(NodeId::ROOT, &path));
    let declared = room
        .scene_rules()
        .into_iter()
        .flat_map(|scenes| scenes.nodes_below(path));
    let nodes: BTreeSet<_> = exact.into_iter().chain(declared).collect();
    nodes
        .into_iter()
        .filter(|node| room.world().is_despawned(*node))
        .collect()
}

/// Returns a temporary error until all entries are committed. `find` fails if it finds no node.
fn end_nodes(
    key: NonZeroU64,
    find: impl FnOnce(&Room, &RoomIo<'_>) -> Result<Vec<NodeId>, String>,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<NodeCount, RequestError> {
    let key = ClientSeq(key.get());
    let ended = room.count_ended_by(key);
    let done = || {
        tracing::info!(nodes = ended, "the operator has repaired the world");
        Ok(NodeCount {
            nodes: ended as u64,
        })
    };
    match room.edit_receipt(key) {
        Some(EditReceipt::Rejected(reason)) => return Err(rejected(reason)),
        Some(EditReceipt::Pending) => {}
        // Only the last entry is not full. A player who continues must not delay the answer.
        _ if !ended.is_multiple_of(NODES_PER_ENTRY) => return done(),
        _ => match find(room, io) {
            Ok(nodes) => room.submit_edit(key, OperatorEdit::End(nodes), io),
            Err(_) if ended > 0 => return done(),
            Err(message) => return Err(message.into()),
        },
    }
    Err(RequestError::temporary(NOT_COMMITTED))
}
