//! Repairs a vandalized world: restores despawned scene nodes, and removes a player's spawns.
//! Errors are messages for the operator.

use std::collections::BTreeSet;

use synced_protocol::{
    id::{NodeId, PlayerId},
    message::NetworkHash,
    mutation::{Mutation, Origin},
};
use synced_world::Node;

use super::players;
use crate::{
    requests::{NodeCount, Who},
    room::{Room, io::RoomIo},
};

/// The number of nodes per log entry, which keeps an entry below its size limit.
const NODES_PER_ENTRY: usize = 2_048;

/// Removes the tombstones of scene nodes: all, or those at and below a path.
pub(super) fn respawn(
    below: Option<&str>,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<NodeCount, String> {
    let despawned = match below {
        None => room.world().despawned().collect(),
        Some(path) => despawned_below(path, room),
    };
    if !despawned.is_empty() {
        return Ok(end_nodes(&despawned, room, io));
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

/// Despawns the nodes that certain players have spawned. The players may have left.
pub(super) fn despawn(
    target: &Who,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<NodeCount, String> {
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
    Ok(end_nodes(&spawned, room, io))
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

fn end_nodes(nodes: &[NodeId], room: &mut Room, io: &mut RoomIo<'_>) -> NodeCount {
    tracing::info!(nodes = nodes.len(), "the operator repairs the world");
    let chunks = nodes.chunks(NODES_PER_ENTRY).map(<[_]>::to_vec);
    room.append_as_server(chunks.map(|nodes| Mutation::EndScene { nodes }.into()), io);
    NodeCount {
        nodes: nodes.len() as u64,
    }
}
