//! Builders for the nodes and mutations that tests propose.

use bytes::Bytes;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    mutation::{
        Addition, Lane, Mutation, Origin, ParentRef, Policy, PropertySpec, Receivers, Spawn,
        Transaction,
    },
    push::{Packed, ValueName, ValueUpdate, ValueWriter},
    time::Micros,
    value::Value,
};

/// An authored node named `Cup` below the root, owned by the server, with the default policy and
/// no properties.
#[must_use]
pub fn authored_node(node: NodeId) -> Spawn {
    Spawn {
        node,
        origin: Origin::Authored,
        parent: under(NodeId::ROOT),
        name: "Cup".to_owned(),
        policy: Policy::default(),
        owner: PlayerId::SERVER,
        properties: Vec::new(),
    }
}

/// Like [`authored_node`], but an instance of the first scene of the spawner at `Spawner`.
#[must_use]
pub fn scene_instance(node: NodeId, owner: PlayerId) -> Spawn {
    let spawner = SpawnerId::opened("Spawner");
    Spawn {
        origin: Origin::Scene { spawner, scene: 0 },
        owner,
        ..authored_node(node)
    }
}

/// The parent `anchor` itself.
#[must_use]
pub fn under(anchor: NodeId) -> ParentRef {
    below(anchor, "")
}

/// The parent at `path`, relative to `anchor`.
#[must_use]
pub fn below(anchor: NodeId, path: &str) -> ParentRef {
    let path = path.to_owned();
    ParentRef { anchor, path }
}

/// A property with its initial value.
#[must_use]
pub fn property(path: &str, lane: Lane, value: Value) -> PropertySpec {
    let path = path.to_owned();
    PropertySpec { path, lane, value }
}

/// Sets one property.
#[must_use]
pub fn set(node: NodeId, property: PropertyId, value: Value) -> Mutation {
    let properties = vec![(property, value)];
    Mutation::SetProperties { node, properties }
}

/// Transfers the ownership of a node.
#[must_use]
pub const fn give(node: NodeId, to: PlayerId) -> Mutation {
    Mutation::TransferOwnership { node, to }
}

/// Despawns a node.
#[must_use]
pub const fn despawn(node: NodeId) -> Mutation {
    Mutation::Despawn { node }
}

/// Calls a method on all players.
#[must_use]
pub fn call(node: NodeId, method: &str, arguments: Vec<Value>) -> Mutation {
    Mutation::Call {
        node,
        method: method.to_owned(),
        arguments,
        receivers: Receivers::Everyone,
    }
}

/// A transaction without guards.
#[must_use]
pub fn steps(steps: impl IntoIterator<Item = Mutation>) -> Transaction {
    Transaction {
        guards: Vec::new(),
        steps: steps.into_iter().collect(),
    }
}

/// A datagram with exact live values of a player, all stamped with the send time. It needs no
/// earlier datagram to be read.
///
/// # Panics
/// Panics unless there is a value and all values fit.
#[must_use]
#[expect(clippy::expect_used, reason = "only tests call this")]
pub fn values_datagram(
    player: PlayerId,
    sequence: u32,
    stamp: Micros,
    values: &[(NodeId, PropertyId, Value)],
) -> Bytes {
    let mut writer = ValueWriter::default();
    writer.begin(sequence, stamp);
    for &(node, property, ref value) in values {
        let packed = &Packed::new(value, None, &mut Vec::new()).expect("the value is small enough");
        let name = ValueName {
            node,
            property,
            player,
        };
        assert!(
            writer.add(ValueUpdate {
                name,
                stamp,
                is_thinned: false,
                packed
            }),
            "the values fit"
        );
    }
    writer.finish().expect("there is a value")
}

/// Returns the step that adds to an integer, unless the sum would be negative.
#[must_use]
pub const fn add(node: NodeId, property: PropertyId, amount: i64) -> Mutation {
    Mutation::Add(Addition {
        node,
        property,
        amount: Value::Int(amount),
        sum_min: 0.0,
        sum_max: f64::INFINITY,
    })
}
