//! Copies spawned scenes from one world to another. Ids are unique only within a room, so the
//! copies get new ones.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    id::{NodeId, PlayerId},
    intent::{ExportedNode, ExportedScene, Rights},
    limits::MAX_TRANSACTION_STEPS,
    mutation::{Limit, Mutation, Origin, Rejection, Spawn, Transaction},
    room_part::{PartPath, RoomFault, SceneTransfer},
    value::Value,
    view::{Sight, VisibilityChange},
};

use crate::{
    effect::Effect,
    node::Node,
    paths::{ExportedNodes, PathFinder},
    permissions::Proposer,
    tree::Tree,
    world::World,
};

/// Appends a despawn for each transfer to the home's transaction, and returns the scenes as they
/// are after its earlier steps. The world stays as it is.
///
/// # Errors
/// Returns the [`Rejection`] of the transaction, or [`RoomFault::NotTransferable`].
pub fn export_scenes(
    world: &mut World,
    rights: &Rights,
    transfers: &[SceneTransfer],
    transaction: &mut Transaction,
) -> Result<Vec<ExportedScene>, Rejection> {
    if transfers.is_empty() {
        return Ok(Vec::new());
    }
    let earlier = transaction.clone();
    transaction
        .steps
        .extend(transfers.iter().map(|transfer| Mutation::Despawn {
            node: transfer.node,
        }));
    let (effects, _) = world.try_part(rights, transaction, usize::MAX, |_, effects| {
        effects.to_vec()
    })?;

    // Only a scene that declares nodes here can be missed in the other room.
    let is_detectable = transfers
        .iter()
        .map(|transfer| world.tree().names().has_scene(&transfer.spawner_scene) == Some(true));
    let is_detectable: Vec<_> = is_detectable.collect();
    let export_all = |tree: &Tree, earlier: &[Effect]| {
        let mut despawned = effects[earlier.len()..]
            .iter()
            .filter_map(|effect| match effect {
                Effect::Despawned { node } => tree.node(*node),
                _ => None,
            });
        let export = |((index, transfer), is_detectable): ((u8, &SceneTransfer), bool)| {
            // Each despawn lists the descendants first, and ends with its root.
            let mut nodes: Vec<_> = despawned
                .by_ref()
                .take_while(|node| node.id() != transfer.node)
                .collect();
            nodes.extend(tree.node(transfer.node));
            nodes.reverse();
            keep_travelers(&mut nodes, Proposer::with_rights(rights));
            if nodes.len().max(transfer.parts.len()) > MAX_TRANSACTION_STEPS {
                return Err(Rejection::TooLarge(Limit::Steps));
            }
            Ok(ExportedScene {
                parent: transfer.parent.clone(),
                spawner_scene: if is_detectable {
                    transfer.spawner_scene.clone()
                } else {
                    String::new()
                },
                nodes: in_spawn_order(&nodes, &transfer.parts, rights.player)
                    .ok_or(Rejection::Room(RoomFault::NotTransferable(index)))?,
            })
        };
        (0..)
            .zip(transfers)
            .zip(is_detectable)
            .map(export)
            .collect()
    };
    let (scenes, _): (Result<Vec<ExportedScene>, Rejection>, _) =
        world.try_part(rights, &earlier, usize::MAX, export_all)?;
    let scenes = scenes?;
    check_sight(world, rights.player, &scenes)?;
    Ok(scenes)
}

/// The player could read in another room what this one withholds.
fn check_sight(world: &World, player: PlayerId, scenes: &[ExportedScene]) -> Result<(), Rejection> {
    let is_withheld = |exported: &ExportedNode| {
        let has_secret = |node: &Node| {
            node.dormant().iter().any(|kept| kept.is_owner_only) && !world.owns(player, node)
        };
        world
            .node(exported.spawn.node)
            .is_some_and(|node| world.sight(player, node.id()) != Sight::Full || has_secret(node))
    };
    match (0..)
        .zip(scenes)
        .find(|(_, scene)| scene.nodes.iter().any(is_withheld))
    {
        Some((index, _)) => Err(Rejection::Room(RoomFault::NotTransferable(index))),
        None => Ok(()),
    }
}

/// Drops the despawned descendants that do not travel, so that they cannot block the transfer
/// either. `nodes` has parents before children.
fn keep_travelers(nodes: &mut Vec<&Node>, player: Proposer<'_>) {
    let mut kept = BTreeSet::new();
    nodes.retain(|node| {
        let has_scene = node.origin() != Origin::Part || kept.contains(&node.home());
        let travels = kept.is_empty()
            || kept.contains(&node.parent().anchor) && has_scene && player.takes_along(node);
        travels && kept.insert(node.id())
    });
}

/// Lists each scene followed by its parts. `nodes` has parents before children.
fn in_spawn_order(
    nodes: &[&Node],
    parts: &[PartPath],
    player: PlayerId,
) -> Option<Vec<ExportedNode>> {
    let export = |node: &Node, part| ExportedNode {
        spawn: Spawn {
            owner: PlayerId::SERVER,
            ..node.entry().spawn
        },
        part,
        is_owned: node.owner() == player,
        is_gift: node.owner() == player && node.is_gift(),
        is_hidden: node.policy().visibility.is_public && !node.visibility().is_public,
        dormant: node.dormant().to_vec(),
    };
    let mut left: BTreeMap<_, _> = nodes.iter().map(|node| (node.id(), *node)).collect();
    let mut exported = Vec::new();
    for scene in nodes {
        let Origin::Scene { spawner, .. } = scene.origin() else {
            continue;
        };
        if spawner.within != NodeId::ROOT && nodes.iter().all(|node| node.id() != spawner.within) {
            return None;
        }
        exported.push(export(left.remove(&scene.id())?, None));
        for part in parts.iter().filter(|part| part.scene == scene.id()) {
            let node = left.remove(&NodeId::derived(part.scene, &part.path));
            exported.extend(node.map(|node| export(node, Some(part.clone()))));
        }
        for (id, part) in Vec::from_iter(left.values().filter_map(|node| dormant_part(scene, node)))
        {
            exported.extend(left.remove(&id).map(|node| export(node, Some(part))));
        }
    }
    (left.is_empty() && exported.first()?.spawn.node == nodes.first()?.id()).then_some(exported)
}

/// Finds the path of a part that the game lacks, if its `SyncedNode` has the default name.
fn dormant_part(scene: &Node, node: &Node) -> Option<(NodeId, PartPath)> {
    if node.origin() != Origin::Part || node.home() != scene.id() {
        return None;
    }
    let path = format!("{}/{}/SyncedNode", node.parent().path, node.name());
    let (scene, path) = (scene.id(), path.trim_start_matches('/').to_owned());
    (NodeId::derived(scene, &path) == node.id()).then_some((node.id(), PartPath { scene, path }))
}

/// The new ids of transferred nodes.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Arrivals {
    /// The root of each scene.
    pub roots: Vec<NodeId>,
    /// The nodes that the player owned in its room.
    pub owned: Vec<NodeId>,
    /// Those of the owned nodes that the player had not accepted.
    pub gifts: Vec<NodeId>,
}

/// Appends the spawns of transferred scenes to a visitor's transaction. `exported` is as for
/// [`add_operations`](super::add_operations).
///
/// # Errors
/// Returns [`RoomFault::CannotSpawn`] if the room has other scenes open than that of a spawner, or
/// [`Rejection::TooLarge`] if a limit is exceeded.
pub fn import_scenes(
    world: &World,
    scenes: &[ExportedScene],
    exported: Option<&dyn ExportedNodes>,
    transaction: &mut Transaction,
) -> Result<Arrivals, Rejection> {
    let (mut ids, mut counter) = (BTreeMap::new(), world.last_shared_counter());
    for node in scenes.iter().flat_map(|scene| &scene.nodes) {
        let id = if let Some(PartPath { scene, path }) = &node.part {
            NodeId::derived(new_id(&ids, *scene), path)
        } else {
            counter = counter
                .checked_add(1)
                .ok_or(Rejection::TooLarge(Limit::Nodes))?;
            NodeId::spawned(PlayerId::VISITOR, counter)
        };
        ids.insert(node.spawn.node, id);
    }
    let (mut paths, mut arrivals) = (
        PathFinder::new(world, PlayerId::VISITOR, exported),
        Arrivals::default(),
    );
    for (index, scene) in (0..).zip(scenes) {
        if !scene.spawner_scene.is_empty()
            && world.tree().names().has_scene(&scene.spawner_scene) == Some(false)
        {
            return Err(Rejection::Room(RoomFault::CannotSpawn(index)));
        }
        for (position, node) in scene.nodes.iter().enumerate() {
            let mut spawn = renumbered(node, &ids);
            if position == 0 {
                spawn.parent = paths.parent(&scene.parent)?;
                arrivals.roots.push(spawn.node);
            }
            arrivals.owned.extend(node.is_owned.then_some(spawn.node));
            arrivals.gifts.extend(node.is_gift.then_some(spawn.node));
            let hide = Mutation::SetVisibility {
                node: spawn.node,
                change: VisibilityChange::Public(false),
            };
            let mut values = node.dormant.clone();
            for kept in &mut values {
                renumber_references(&mut kept.value, &ids);
            }
            let dormant = (!values.is_empty()).then_some(Mutation::SetDormant {
                node: spawn.node,
                values,
            });
            transaction.steps.push(Mutation::Spawn(spawn));
            transaction.steps.extend(dormant);
            transaction.steps.extend(node.is_hidden.then_some(hide));
        }
    }
    Ok(arrivals)
}

fn new_id(ids: &BTreeMap<NodeId, NodeId>, id: NodeId) -> NodeId {
    ids.get(&id).copied().unwrap_or(id)
}

fn renumbered(node: &ExportedNode, ids: &BTreeMap<NodeId, NodeId>) -> Spawn {
    let mut spawn = node.spawn.clone();
    spawn.node = new_id(ids, spawn.node);
    spawn.parent.anchor = new_id(ids, spawn.parent.anchor);
    if let Origin::Scene { spawner, .. } = &mut spawn.origin {
        spawner.within = new_id(ids, spawner.within);
        // The name of a spawned scene ends with the two numbers of its id.
        let base = spawn.name.rsplitn(3, '_').last().unwrap_or_default();
        spawn.name = format!("{base}_{}_{}", PlayerId::VISITOR.0, spawn.node.counter());
    }
    for property in &mut spawn.properties {
        renumber_references(&mut property.value, ids);
    }
    spawn
}

/// A reference to a spawned node that stays behind becomes null, because its id may belong to
/// another node in the new room.
fn renumber_references(value: &mut Value, ids: &BTreeMap<NodeId, NodeId>) {
    match value {
        Value::Node(id) if ids.contains_key(id) => *id = new_id(ids, *id),
        Value::Node(id) if id.spawner().is_some() || id.is_part() => *value = Value::Nil,
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| renumber_references(item, ids)),
        Value::Dictionary(entries) => entries
            .iter_mut()
            .flat_map(|(key, value)| [key, value])
            .for_each(|item| renumber_references(item, ids)),
        _ => {}
    }
}
