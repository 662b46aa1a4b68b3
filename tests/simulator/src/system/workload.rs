//! The random workload: all kinds of mutations, including mutations of other players' nodes, so
//! that some are rejected.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::{
        Access, Guard, Lane, Mutation, OnOwnerLeft, ParentRef, Policy, Receivers, Spawn,
        Transaction, Transfer,
    },
    value::Value,
};
use synced_testbed::{
    Random,
    builders::{property, scene_instance, under},
};
use synced_world::World;

use super::observation::Op;

/// Players stop spawning at this number of nodes.
const NODES_MAX: usize = 48;
/// The confirmed property of each node.
const CONFIRMED: PropertyId = PropertyId(0);
/// The live property of each node.
pub(super) const LIVE: PropertyId = PropertyId(1);
/// The longest text value, in bytes.
const TEXT_BYTES_MAX: u64 = 1_500;

/// A random transaction; `spawned` is the id of the next node that the player may spawn.
pub(super) fn propose(
    world: &World,
    player: PlayerId,
    spawned: NodeId,
    op: Op,
    multi_node: bool,
    random: &mut Random,
) -> Transaction {
    let nodes = world.nodes().len();
    let node = world
        .nodes()
        .nth(random.index(nodes))
        .map(|node| (node.id(), node.owner()));
    let mut transaction = match (random.below(10), node) {
        (0..=2, _) if nodes < NODES_MAX => spawn(player, spawned, node, random),
        (_, None) => spawn(player, spawned, None, random),
        (0..=4, Some((node, _))) => set(node, value(op, random)).into(),
        (5, Some((node, owner))) => transfer(node, owner, player).into(),
        (6, Some((node, _))) => Mutation::Despawn { node }.into(),
        (7, Some((node, _))) => guarded(world, node, op),
        (8, Some((node, _))) => reparent(node, world, random).into(),
        (_, Some(_)) => Transaction::default(),
    };
    if multi_node && random.chance(0.5) {
        write_others(&mut transaction, world, op, random);
    }
    append_call(&mut transaction.steps, node, spawned, op);
    transaction
}

/// Adds guarded writes to two more nodes.
fn write_others(transaction: &mut Transaction, world: &World, op: Op, random: &mut Random) {
    let open: Vec<_> = world
        .nodes()
        .filter(|node| node.policy().write == Access::Anyone)
        .collect();
    for node in (0..2).filter_map(|_| random.choose(&open)) {
        let write = guarded(world, node.id(), op);
        transaction.guards.extend(write.guards);
        transaction.steps.extend(write.steps);
    }
}

/// Appends a call that announces the operation to all players. If the call's node does not exist or
/// was despawned by this transaction, the whole transaction is rejected.
fn append_call(
    steps: &mut Vec<Mutation>,
    node: Option<(NodeId, PlayerId)>,
    spawned: NodeId,
    op: Op,
) {
    let spawns = matches!(steps.first(), Some(Mutation::Spawn(_)));
    let target = node.map(|(node, _)| node).filter(|_| !spawns);
    steps.push(Mutation::Call {
        node: target.unwrap_or(spawned),
        method: "happen".to_owned(),
        arguments: vec![Value::Int(op.0.cast_signed())],
        receivers: Receivers::Everyone,
    });
}

fn spawn(
    player: PlayerId,
    node: NodeId,
    below: Option<(NodeId, PlayerId)>,

    random: &mut Random,
) -> Transaction {
    let anchor = below.map(|(node, _)| node).filter(|_| random.chance(0.3));
    let spawn = Spawn {
        parent: parent_ref(anchor),
        name: format!("Node{}", node.0 & 0xffff_ffff),
        policy: policy(random),
        properties: vec![
            property("confirmed", Lane::Confirmed, Value::Int(0)),
            property("live", Lane::Live, Value::Float(0.0)),
        ],
        ..scene_instance(node, player)
    };
    Mutation::Spawn(spawn).into()
}

fn policy(random: &mut Random) -> Policy {
    let is_open = random.chance(0.5);
    Policy {
        write: if is_open {
            Access::Anyone
        } else {
            Access::Owner
        },
        call: Access::Anyone,
        transfer: if is_open {
            Transfer::Always
        } else {
            Transfer::WhenFree
        },
        on_owner_left: if random.chance(0.5) {
            OnOwnerLeft::Release
        } else {
            OnOwnerLeft::Despawn
        },
        players_can_despawn: false,
        sticks: false,
        visibility: Default::default(),
        saved: 0,
    }
}

fn value(op: Op, random: &mut Random) -> Value {
    if random.chance(0.9) {
        return Value::Int(op.0.cast_signed());
    }
    let len = usize::try_from(random.below(TEXT_BYTES_MAX)).unwrap_or(0);
    Value::String("x".repeat(len))
}

fn set(node: NodeId, value: Value) -> Mutation {
    let properties = vec![(CONFIRMED, value)];
    Mutation::SetProperties { node, properties }
}

/// Releases the node if the player owns it, and otherwise takes it.
fn transfer(node: NodeId, owner: PlayerId, player: PlayerId) -> Mutation {
    let to = if owner == player {
        PlayerId::SERVER
    } else {
        player
    };
    Mutation::TransferOwnership { node, to }
}

/// Returns a compare-and-set transaction: it sets a property only if its version is unchanged.
fn guarded(world: &World, node: NodeId, op: Op) -> Transaction {
    let property = world.node(node).and_then(|node| node.property(CONFIRMED));
    let version = property.map(|property| property.version());
    let guard = |version| Guard::VersionIs {
        node,
        property: CONFIRMED,
        version,
    };
    Transaction {
        guards: version.map(guard).into_iter().collect(),
        steps: vec![set(node, Value::Int(op.0.cast_signed()))],
    }
}

fn reparent(node: NodeId, world: &World, random: &mut Random) -> Mutation {
    let nodes = world.nodes().len();
    let anchor = world.nodes().nth(random.index(nodes)).map(|node| node.id());
    let anchor = anchor.filter(|_| random.chance(0.5));
    Mutation::Reparent {
        node,
        parent: parent_ref(anchor),
    }
}

fn parent_ref(anchor: Option<NodeId>) -> ParentRef {
    under(anchor.unwrap_or(NodeId::ROOT))
}
