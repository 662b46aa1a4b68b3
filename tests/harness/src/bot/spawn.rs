//! The `Spawn` of a node that belongs to one bot.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    mutation::{
        Access, Lane, OnOwnerLeft, Origin, ParentRef, Policy, PropertySpec, Spawn, Transfer,
    },
    value::Value,
};
use synced_testbed::builders::property;

/// The property that holds the number of a node from [`spawn_number`].
pub const NUMBER: PropertyId = PropertyId(0);

/// Like [`spawn_own`], with one confirmed property, which starts at 0.
#[must_use]
pub fn spawn_number(node: NodeId, owner: PlayerId) -> Spawn {
    let number = property(".:number", Lane::Confirmed, Value::Int(0));
    spawn_own(node, owner, "Number", vec![number])
}

/// A node below the root that only its owner may write, and that is despawned when the owner
/// leaves.
#[must_use]
pub fn spawn_own(
    node: NodeId,
    owner: PlayerId,
    name: &str,
    properties: Vec<PropertySpec>,
) -> Spawn {
    Spawn {
        node,
        origin: Origin::listed(SpawnerId::opened(name), 0),
        parent: ParentRef {
            anchor: NodeId::ROOT,
            path: String::new(),
        },
        name: name.to_owned(),
        policy: Policy {
            write: Access::Owner,
            call: Access::Owner,
            transfer: Transfer::ByOwner,
            on_owner_left: OnOwnerLeft::Despawn,
            players_can_despawn: false,
            sticks: false,
            visibility: Default::default(),
            saved: 0,
        },
        owner,
        properties,
    }
}
