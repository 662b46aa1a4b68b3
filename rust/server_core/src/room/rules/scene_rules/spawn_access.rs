//! Who may spawn with which spawner.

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

/// The spawners with which not everybody may spawn. A game that hosts says so while its server runs: copies share what they know.
#[derive(Debug, Default, Clone)]
pub struct SpawnAccess(Arc<RwLock<HashMap<NodeId, Access>>>);

impl SpawnAccess {
    /// Leaves it to these to spawn with a spawner, whose [id](synced_protocol::id::SpawnerId::spawner) this is.
    pub fn set(&self, spawner: NodeId, access: Access) {
        let mut restricted = self.0.write().unwrap_or_else(PoisonError::into_inner);
        if access == Access::Anyone {
            restricted.remove(&spawner);
        } else {
            restricted.insert(spawner, access);
        }
    }

    /// Whether a player who does not host may spawn with it.
    #[must_use]
    pub fn allows(&self, spawner: NodeId, roles: &[Role]) -> bool {
        match self.of(spawner) {
            Access::Anyone => true,
            Access::Role(role) => roles.contains(&role),
            Access::Owner | Access::Server => false,
        }
    }

    /// Checks all that a player's transaction spawns. `world` knows the player.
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
