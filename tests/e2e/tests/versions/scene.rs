//! The play that the golden files and transcripts hold. It must not change, because they cannot.

use synced_protocol::{
    attachment::HolderKind,
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Guard, Lane, Mutation, Spawn, Transaction},
    value::Value,
};
use synced_testbed::builders::{add, attach, call, despawn, property, scene_instance, set, steps};
use synced_world::World;

pub(crate) const GAME: (&str, &str) = ("cups", "1");
pub(crate) const COINS: PropertyId = PropertyId(0);
const LABEL: PropertyId = PropertyId(1);
pub(crate) const HEIGHT: PropertyId = PropertyId(2);

/// Returns a player's hand, chest, gem and pebble.
pub(crate) fn nodes(player: PlayerId) -> [NodeId; 4] {
    [1, 2, 3, 4].map(|counter| NodeId::spawned(player, counter))
}

/// Leaves a labeled chest with twelve coins, and a gem that is attached to it.
pub(crate) fn transactions(player: PlayerId) -> [Transaction; 4] {
    let [_, chest, gem, pebble] = nodes(player);
    let spawn = |node| {
        let properties = vec![
            property("coins", Lane::Confirmed, Value::Int(5)),
            property("label", Lane::Confirmed, Value::Nil),
            property("height", Lane::Live, Value::Nil),
        ];
        Mutation::Spawn(Spawn {
            properties,
            ..scene_instance(node, player)
        })
    };
    [
        steps(nodes(player).map(spawn)),
        Transaction {
            guards: vec![Guard::Exists { node: pebble }],
            steps: vec![despawn(pebble), add(chest, COINS, 7)],
        },
        steps([
            set(chest, LABEL, label()),
            call(chest, "open", vec![Value::Bool(true)]),
        ]),
        attach(gem, chest, HolderKind::Node, player).into(),
    ]
}

fn label() -> Value {
    Value::Dictionary(vec![(
        Value::String("at".into()),
        Value::Vector3([1.0, 2.0, 3.0]),
    )])
}

/// Returns the number of players whose transactions have all left their results.
pub(crate) fn count_complete(world: &World) -> usize {
    let is_complete = |node: NodeId| {
        let [_, chest, gem, pebble] = nodes(node.spawner().unwrap());
        let value = |property| Some(world.node(chest)?.property(property)?.value());
        let attachment = world.node(gem).and_then(|gem| gem.attachment());
        node == chest
            && value(COINS) == Some(&Value::Int(12))
            && value(LABEL) == Some(&label())
            && attachment.is_some_and(|attachment| attachment.mount.holder.anchor == chest)
            && world.node(pebble).is_none()
    };
    world.nodes().filter(|node| is_complete(node.id())).count()
}
