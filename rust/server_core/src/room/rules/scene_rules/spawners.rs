//! Restricts which players may use a spawner, and how often.

use std::{collections::HashMap, sync::Arc};

use serde::{Deserialize, Serialize};
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Access, Guard, Mutation, Rejection, Transaction},
    short_text::Role,
};
use synced_world::{Player, World};

/// The settings of a `SyncedSpawner` that servers enforce.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SpawnerPolicy {
    /// The players who may spawn.
    pub access: Access,
    /// Whether a player without that access may bring the spawner's scenes from another room.
    pub accepts_arrivals: bool,
    /// How many of the scenes that one player has spawned may exist at once, or 0 for any number.
    pub limit_per_player: u32,
}

/// The default settings of a `SyncedSpawner` in the inspector.
impl Default for SpawnerPolicy {
    fn default() -> Self {
        Self {
            access: Access::Anyone,
            accepts_arrivals: false,
            limit_per_player: 256,
        }
    }
}

/// The policies of a game's spawners. Any other spawner has the default policy.
#[derive(Debug, Default, Clone)]
pub(crate) struct SpawnerPolicies(Arc<HashMap<NodeId, SpawnerPolicy>>);

impl SpawnerPolicies {
    /// Sets the policy of the spawner with this [id](synced_protocol::id::SpawnerId::spawner).
    pub(super) fn set(&mut self, spawner: NodeId, policy: SpawnerPolicy) {
        Arc::make_mut(&mut self.0).insert(spawner, policy);
    }

    /// Returns whether a player who is not the host, and who has `roles`, may use the spawner.
    pub(super) fn allows(&self, spawner: NodeId, roles: &[Role]) -> bool {
        match self.of(spawner).access {
            Access::Anyone => true,
            Access::Role(role) => roles.contains(&role),
            Access::Owner | Access::Server => false,
        }
    }

    /// Checks the access to every spawner in a player's transaction. The player must be in `world`.
    ///
    /// Each limit becomes a guard, because `world` may lack the spawns that are not committed yet.
    pub(crate) fn enforce(
        &self,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection> {
        let is_arrival = player == PlayerId::VISITOR;
        for spawner in transaction.steps.iter().filter_map(Mutation::spawner) {
            let policy = self.of(spawner);
            if !(is_arrival && policy.accepts_arrivals) {
                world.check_spawner(player, spawner, policy.access)?;
            }
            // The host fills the world on behalf of all players.
            let is_exempt = policy.access == Access::Server && !is_arrival
                || world.player(player).is_some_and(Player::hosts);
            let limit = policy.limit_per_player;
            let guard = Guard::SpawnLimit { spawner, limit };
            if limit > 0 && !is_exempt && !transaction.guards.contains(&guard) {
                transaction.guards.push(guard);
            }
        }
        Ok(())
    }

    fn of(&self, spawner: NodeId) -> SpawnerPolicy {
        self.0.get(&spawner).copied().unwrap_or_default()
    }
}
