//! Restricts which players may use a spawner.

use std::{
    collections::HashMap,
    sync::{Arc, PoisonError, RwLock},
};

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Access, Mutation, Origin, Rejection, Spawn, Transaction},
    short_text::Role,
};
use synced_world::World;

/// The spawners with restricted access. Clones share their state, so that a hosting game can add
/// spawners while its server runs.
#[derive(Debug, Default, Clone)]
pub struct SpawnAccess(Arc<RwLock<HashMap<NodeId, Access>>>);

impl SpawnAccess {
    /// Sets the access to the spawner with this [id](synced_protocol::id::SpawnerId::spawner).
    pub fn set(&self, spawner: NodeId, access: Access) {
        let mut restricted = self.0.write().unwrap_or_else(PoisonError::into_inner);
        if access == Access::Anyone {
            restricted.remove(&spawner);
        } else {
            restricted.insert(spawner, access);
        }
    }

    /// Returns whether a player who is not the host, and who has `roles`, may use the spawner.
    #[must_use]
    pub fn allows(&self, spawner: NodeId, roles: &[Role]) -> bool {
        match self.of(spawner) {
            Access::Anyone => true,
            Access::Role(role) => roles.contains(&role),
            Access::Owner | Access::Server => false,
        }
    }

    /// Checks every spawn in a player's transaction. The player must be in `world`.
    pub(crate) fn check(
        &self,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
    ) -> Result<(), Rejection> {
        transaction.steps.iter().try_for_each(|step| match step {
            Mutation::Spawn(Spawn {
                origin: Origin::Scene { spawner, .. },
                ..
            }) => world.check_spawner(player, spawner.spawner, self.of(spawner.spawner)),
            _ => Ok(()),
        })
    }

    fn of(&self, spawner: NodeId) -> Access {
        let restricted = self.0.read().unwrap_or_else(PoisonError::into_inner);
        restricted.get(&spawner).copied().unwrap_or(Access::Anyone)
    }
}
