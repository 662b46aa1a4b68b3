//! A node that has the space for a long path or for a large live value, but not for both.
//!
//! Orders give it the path. A change of the host commits the live value, in an entry that no player
//! has proposed. That entry must not make a committed order fail.

use synced_client::{command::SessionCommand, teleport::TeleportMark};
use synced_protocol::{
    id::{NodeId, PropertyId},
    limits::{MAX_NAME_BYTES, MAX_NODE_BYTES},
    mutation::{Access, Lane, Mutation, Policy, Spawn, Transaction},
    presence::AwayReport,
    time::Micros,
    value::Value,
};
use synced_testbed::{
    Random,
    builders::{authored_node, below, property, set, steps},
};
use synced_world::World;

const LIVE: PropertyId = PropertyId(3);
const LIVE_BYTES: usize = 300;
const PADDING_BYTES: usize = (MAX_NODE_BYTES - 600) / 3;

/// Returns the next transaction that creates the node, fills it or frees its last bytes.
pub(super) fn upkeep(world: &World) -> Option<Transaction> {
    let Some(node) = world.node(id()) else {
        let lanes = [
            Lane::Confirmed,
            Lane::Confirmed,
            Lane::Confirmed,
            Lane::Live,
        ];
        return Some(
            Mutation::Spawn(Spawn {
                policy: Policy {
                    write: Access::Anyone,
                    ..Policy::default()
                },
                properties: lanes.map(|lane| property("p", lane, Value::Nil)).into(),
                ..authored_node(id())
            })
            .into(),
        );
    };
    let is_empty = |id: &PropertyId| {
        node.property(*id)
            .is_some_and(|property| *property.value() == Value::Nil)
    };
    match (0..LIVE.0).map(PropertyId).find(is_empty) {
        Some(empty) => {
            Some(set(id(), empty, Value::PackedByteArray(vec![0; PADDING_BYTES])).into())
        }
        None if !is_empty(&LIVE) => Some(steps([set(id(), LIVE, Value::Nil)])),
        None => (!node.parent().path.is_empty()).then(|| move_to("").into()),
    }
}

/// Returns a live value, which counts if the player is the host, or a change of the away status.
pub(super) fn disturbance(now: Micros, random: &mut Random) -> SessionCommand {
    if random.chance(0.5) {
        return SessionCommand::SetAway(AwayReport::new(random.chance(0.5)));
    }
    let value = Value::PackedByteArray(vec![random.next_u64() as u8; LIVE_BYTES]);
    SessionCommand::SetLive {
        node: id(),
        property: LIVE,
        at: now,
        mark: TeleportMark::default(),
        value,
    }
}

/// Returns the step of an order.
pub(super) fn growth() -> Mutation {
    move_to(&"p".repeat(MAX_NAME_BYTES))
}

fn move_to(path: &str) -> Mutation {
    Mutation::Reparent {
        node: id(),
        parent: below(NodeId::ROOT, path),
    }
}

fn id() -> NodeId {
    NodeId::derived(NodeId::ROOT, "Ballast")
}
