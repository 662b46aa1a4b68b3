//! Attacks with valid changes that cost the server much time or memory.

use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::MAX_TRANSACTION_STEPS,
    mutation::{Access, Lane, Mutation, Origin, Policy, PropertySpec, Spawn, Transfer},
    value::Value,
};
use synced_testbed::builders::{below, despawn, property, scene_instance, steps, under};

use super::{attacker::Attacker, ending::Ending};
use crate::Outcome;

/// The number of nodes that a single run of "a full world" spawns. Two runs exceed the quota of an
/// address.
pub const LARGE_NODES: u64 = 230;
/// A node that no attack spawns.
pub(super) const MISSING: NodeId = NodeId::spawned(PlayerId(1), u32::MAX);
const LARGE_BYTES: usize = 15_000;
const TREE_NODES: usize = 5_000;
const NODES_PER_TRANSACTION: usize = 60;

/// Sends a small transaction that reparents a large tree many times and then fails.
pub(super) async fn move_tree(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.join("moves a tree").await?;
    let (me, root) = (intruder.player(), intruder.new_node());
    let spawn = |node| attacker.with_lifetime(open_node(node, me, Vec::new()));
    intruder.propose(Mutation::Spawn(spawn(root))).await?;
    for _ in 0..TREE_NODES.div_ceil(MAX_TRANSACTION_STEPS) {
        let child = |_| {
            Mutation::Spawn(Spawn {
                parent: under(root),
                ..spawn(intruder.new_node())
            })
        };
        let children = steps((0..MAX_TRANSACTION_STEPS).map(child));
        intruder.propose(children).await?;
    }
    let to = |place| Mutation::Reparent {
        node: root,
        parent: below(NodeId::ROOT, &format!("Place{place}")),
    };
    let moves = steps((1..MAX_TRANSACTION_STEPS).map(to).chain([despawn(MISSING)]));
    for _ in attacker.rounds(0) {
        intruder.propose(moves.clone()).await?;
    }
    intruder.request(moves).await
}

/// Despawns scene nodes, for which the server must keep tombstones.
pub(super) async fn use_up_ids(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.join("uses up ids").await?;
    let churn = |number: u64| {
        let node = |index| declared(&format!("{number}/{index}"), Vec::new());
        let nodes: Vec<_> = (0..NODES_PER_TRANSACTION).map(node).collect();
        let despawns: Vec<_> = nodes.iter().map(|spawn| despawn(spawn.node)).collect();
        let spawns = nodes.into_iter().map(Mutation::Spawn);
        steps(spawns.chain(despawns))
    };
    for number in attacker.rounds(0) {
        intruder.propose(churn(number)).await?;
    }
    intruder.request(churn(0)).await
}

/// Declares large nodes, which belong to the scene and so outlast the player.
pub(super) async fn take_scene(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.join("takes the scene").await?;
    let door = |number: u64| {
        let path = format!("Main/Door{number}");
        Mutation::Spawn(declared(&path, vec![large("state")]))
    };
    for number in attacker.rounds(0) {
        intruder.propose(door(number)).await?;
    }
    intruder.request(door(0)).await
}

/// Spawns large nodes, and stays while the server works through them.
pub(super) async fn fill(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.held_or_join("fills the world").await?;
    for _ in attacker.rounds(LARGE_NODES) {
        let properties = vec![large("a"), large("b")];
        let spawn = open_node(intruder.new_node(), intruder.player(), properties);
        let spawn = attacker.with_lifetime(spawn);
        intruder.propose(Mutation::Spawn(spawn)).await?;
    }
    attacker.hold(intruder);
    Ok(Ending::Completed)
}

/// A node that anyone may write and take.
pub(super) fn open_node(node: NodeId, owner: PlayerId, properties: Vec<PropertySpec>) -> Spawn {
    Spawn {
        name: "Mine".to_owned(),
        policy: Policy {
            write: Access::Anyone,
            transfer: Transfer::Always,
            ..Policy::default()
        },
        properties,
        ..scene_instance(node, owner)
    }
}

pub(super) fn large(path: &str) -> PropertySpec {
    let bytes = Value::PackedByteArray(vec![7; LARGE_BYTES]);
    property(path, Lane::Confirmed, bytes)
}

fn declared(path: &str, properties: Vec<PropertySpec>) -> Spawn {
    let node = NodeId::derived(NodeId::ROOT, path);
    let mut spawn = open_node(node, PlayerId::SERVER, properties);
    spawn.origin = Origin::Authored;
    spawn.policy.players_can_despawn = true;
    spawn
}
