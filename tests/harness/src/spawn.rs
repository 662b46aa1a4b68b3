//! The `Spawn` of a node that belongs to one headless player.

use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::{Access, OnOwnerLeft, Origin, ParentRef, Policy, PropertySpec, Spawn, Transfer},
};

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
        origin: Origin::Scene {
            spawner: SpawnerId::opened(name),
            scene: 0,
        },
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
            visibility: Default::default(),
        },
        owner,
        properties,
    }
}
